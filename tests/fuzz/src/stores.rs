//! The files that a follower publishes, as a reader decodes them: `HEAD`, the days and the cases.

mod pieces;
pub(crate) mod results;

use futures::executor::block_on;
use muniment_findings::Follower;
use tempfile::TempDir;

use self::pieces::{HEAD, Pieces};
use self::results::{READER, Results};
use crate::Target;
use crate::fixtures::{self, choose, chosen};
use crate::frames::{expand, unfold};
use crate::history::History;

/// The first byte chooses a piece of a store, and the rest replaces it. All checksums are then corrected, so
/// results may be wrong. But a reader must either use the store, or say so and give the right result.
pub struct Stores {
    dir: TempDir,
    pieces: Pieces,
    results: Results,
}

impl Target for Stores {
    fn new() -> Self {
        let dir = fixtures::temporary_dir();
        let model = History::new().earlier;

        let mut follower = Follower::open(dir.path()).expect("the directory is empty").in_memory(None);
        block_on(follower.catch_up(&model.caller(READER), &mut drop)).expect("the ledger is readable");

        Self { pieces: Pieces::read(dir.path()), dir, results: Results::of(model) }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let pieces = self.pieces.contents().enumerate();
        pieces.map(|(position, content)| chosen(position, &unfold(content))).collect()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        // These are `HEAD`, and the pieces that it names.
        let first = self.pieces.contents().enumerate().take(4);
        let mut seeds =
            Vec::from_iter(first.map(|(position, content)| chosen(position, &[content, &[0]].concat())));

        seeds.push(chosen(HEAD, b"\x0eanother ledger"));
        seeds
    }

    fn check(&self, input: &[u8]) -> bool {
        let pieces = Vec::from_iter(self.pieces.contents().enumerate());
        let ((position, genuine), input) = choose(&pieces, input);

        let content = expand(input);
        let is_genuine = content == *genuine;
        self.pieces.write_with(self.dir.path(), *position, content);

        let reading = self.results.read(self.dir.path());
        assert!(reading.is_right || !is_genuine, "the store differs from the ledger");
        reading.is_stored
    }
}
