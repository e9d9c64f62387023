//! Names bureaus, parties and data sets on the page.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::founding::FOUNDERS_SCHEME;
use muniment_core::{BureauNumber, LeafIndex};

use super::html::Html;
use crate::{Bureaus, Package};

pub(super) struct Directory<'a> {
    package: &'a Package,
    codes: BTreeMap<String, BureauNumber>,
}

impl<'a> Directory<'a> {
    pub(super) fn new(package: &'a Package) -> Self {
        Self { package, codes: package.bureaus.codes(&package.roster) }
    }

    /// Its official name, if it has one, and its code. No receipt proves that a name is in force, so it never
    /// stands alone.
    pub(super) fn full(&self, bureau: BureauNumber) -> Html {
        match self.package.bureaus.name(bureau) {
            Some(name) => Html::joined([Html::text(name), self.code(bureau).within("small", "code")], " "),
            None => self.code(bureau),
        }
    }

    /// A record's submitter. A package cannot show that the record is true.
    pub(super) fn states(&self, bureau: BureauNumber) -> Html {
        self.full(bureau).then(&Html::both("称", "states").within("small", ""))
    }

    /// The bureau that has a name as one of its codes.
    pub(super) fn bureau_of(&self, name: &str) -> Option<BureauNumber> {
        self.codes.get(name).copied()
    }

    /// A provider or a consumer by its name or title, or else as it is recorded.
    pub(super) fn party(&self, name: &str) -> Html {
        let titles = &self.package.bureaus.titles;
        match (self.codes.get(name), titles.get(name)) {
            (Some(bureau), _) => self.full(*bureau),
            (None, Some(title)) => Html::text(&title.text).then(&Html::text(name).within("small", "code")),
            (None, None) => Html::text(name),
        }
    }

    /// A data set by its title, or else as it is recorded.
    pub(super) fn data_set(&self, code: &str) -> Html {
        match self.package.catalogue.titles.get(code) {
            Some(title) => Html::text(&title.text).then(&Html::text(code).within("small", "code")),
            None => Html::text(code),
        }
    }

    /// The bureaus that submitted the records, or are their parties.
    pub(super) fn concerned(&self) -> Html {
        let parties = self.package.parties.iter().filter_map(|name| self.codes.get(name).copied());
        let submitters = self.package.case_records().map(|(_, row)| row.submitter);

        let item = |bureau: BureauNumber| {
            let unnamed =
                || Html::both("证据包中没有正式名称", "no official name in the package").within("small", "");
            let name = self
                .package
                .bureaus
                .name(bureau)
                .map_or_else(unnamed, |official| Html::text(official).warning());
            let codes = self.codes.iter().filter(|(_, of)| **of == bureau).map(|(code, _)| Html::text(code));
            let codes: Vec<Html> = codes.collect();
            let codes = if codes.is_empty() { self.code(bureau) } else { Html::joined(codes, ", ") };
            name.then(&codes.within("small", "code"))
        };

        let all: BTreeSet<BureauNumber> = submitters.chain(parties).filter(|bureau| bureau.0 != 0).collect();
        Html::lines(all.into_iter().map(item)).within("div", "bureaus")
    }

    /// Each name and title, with the records that prove it.
    pub(super) fn sources(&self) -> Html {
        let line = |name: &str, code: Html, leaves: &[LeafIndex]| {
            let leaves = leaves.iter().map(LeafIndex::to_string).collect::<Vec<_>>().join(", ");
            let records = Html::both("记录", "records").then(&Html::text(leaves)).within("small", "");
            Html::text(name).then(&code.within("small", "code")).then(&records)
        };

        let Bureaus { agreements, titles, .. } = &self.package.bureaus;
        let names = agreements
            .iter()
            .map(|agreement| line(&agreement.name, self.code(agreement.bureau), &agreement.leaves));
        let parties = titles.iter().map(|(party, title)| line(&title.text, Html::text(party), &title.leaves));
        let data_sets = self.package.catalogue.titles.iter().map(|(code, title)| {
            let entry = line(&title.text, Html::text(code), &title.leaves);
            entry
                .then(&Html::both("· 发布单位", "published by").within("small", ""))
                .then(&self.full(title.bureau))
        });
        Html::lines(names.chain(parties).chain(data_sets))
    }

    /// Its member's code, or else its official one, or else its number.
    fn code(&self, bureau: BureauNumber) -> Html {
        let mut codes = self.codes.iter().filter(|(_, of)| **of == bureau).map(|(code, _)| &**code);
        let of_member = codes.clone().find_map(|code| code.strip_prefix(FOUNDERS_SCHEME)?.strip_prefix(':'));
        match of_member.or_else(|| codes.next()) {
            Some(code) => Html::text(code),
            None if bureau.0 == 0 => Html::both("账本自身", "the ledger itself"),
            None => Html::both(format_args!("第 {bureau} 号单位"), format_args!("bureau {bureau}")),
        }
    }
}
