//! A day's findings or exchanges, as one tree for each group of like items.
//!
//! Every node has the count and the bounds of its items. So a flood is counted, cut at a time, or searched for its
//! latest items without being read.

use std::collections::BinaryHeap;
use std::io;
use std::ops::Range;

use muniment_core::{Suite, UnixMillis};
use muniment_findings::packed;
use muniment_findings::packing::Packed as _;
use muniment_findings::summary::{Bounds, Position, Summary};
use muniment_reader::{Error, Result, Spool};
use prost::Message;

use super::Store;
use super::day_file::{Blob, DayWriter};
use crate::unanswered;

const CHILDREN_MAX: usize = 64;

/// A hash of [`Item::likeness`].
type Likeness = [u64; 2];

/// The trees of one day.
pub(super) type Roots = Vec<(Likeness, Node)>;

pub(crate) trait Item: Message + Default {
    fn summary(&self) -> Summary;

    /// Items are selected and counted alike if this is equal.
    fn likeness(&self) -> Vec<u8>;

    /// Whether a decoded one has all the parts that its methods rely on.
    fn is_whole(&self) -> bool {
        true
    }
}

/// Like items, and one of them.
pub(crate) struct Group<T> {
    pub(crate) sample: T,
    pub(crate) nodes: Vec<Node>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Node {
    pub(crate) summary: Summary,
    /// Its item if it has only one, or else its children.
    content: Blob,
}

packed!(Node { summary, content });

impl Node {
    /// `None` without nodes.
    pub(crate) fn summary_of(nodes: &[Self]) -> Option<Summary> {
        nodes.iter().map(|node| node.summary).reduce(Summary::including)
    }

    const fn is_single(&self) -> bool {
        self.summary.count == 1
    }

    fn above(children: &[Self], writer: &mut DayWriter) -> io::Result<Self> {
        if let [only] = children {
            return Ok(*only);
        }

        let summary = Self::summary_of(children).ok_or_else(|| io::Error::other("a node has no children"))?;
        Ok(Self { summary, content: writer.append(&children.to_vec().to_packed())? })
    }
}

/// Items that are still to be written.
pub(crate) struct List<T>(Spool<(Likeness, Position), T>);

impl<T: Item> Default for List<T> {
    fn default() -> Self {
        Self(Spool::new())
    }
}

impl<T: Item> List<T> {
    pub(crate) fn push(&mut self, item: &T) -> Result<()> {
        self.0.push((likeness_of(item), item.summary().claimed.first), item)
    }

    /// Returns the place of its [`Roots`].
    pub(super) fn write(mut self, writer: &mut DayWriter) -> io::Result<Blob> {
        let mut groups = Vec::<(Likeness, Vec<Node>)>::new();

        self.0.each::<io::Error>(|item| {
            let likeness = likeness_of(&item);
            let mut nodes = groups.pop_if(|(last, _)| *last == likeness).unwrap_or_default().1;
            nodes.push(Node { summary: item.summary(), content: writer.append(&item.encode_to_vec())? });

            // The lowest level is written at once, so that a flood needs little memory.
            if let Some(start) =
                nodes.len().checked_sub(CHILDREN_MAX).filter(|start| nodes[*start].is_single())
            {
                let parent = Node::above(&nodes.split_off(start), writer)?;
                nodes.push(parent);
            }
            groups.push((likeness, nodes));
            Ok(())
        })?;

        let mut roots = Roots::new();
        for (likeness, mut nodes) in groups {
            while nodes.len() > 1 {
                let parents = nodes.chunks(CHILDREN_MAX).map(|children| Node::above(children, writer));
                nodes = parents.collect::<Result<_, _>>()?;
            }
            roots.push((likeness, nodes[0]));
        }
        writer.append(&roots.to_packed())
    }
}

fn likeness_of(item: &impl Item) -> Likeness {
    let hash = Suite::Blake3.hash(&[&item.likeness()]);
    let (words, _) = hash.0.as_chunks();
    [words[0], words[1]].map(u64::from_be_bytes)
}

impl Store {
    fn children(&self, node: &Node) -> Result<Vec<Node>> {
        self.files.unpack(node.content)
    }

    /// A node's first item.
    pub(crate) fn item<T: Item>(&self, node: &Node) -> Result<T> {
        if node.is_single() {
            return self.files.decode(node.content, |bytes| T::decode(bytes).ok().filter(T::is_whole));
        }
        self.item(self.children(node)?.first().ok_or_else(|| unanswered("a node has no children"))?)
    }

    /// Visits the node of each single item.
    pub(crate) fn each<E: From<Error>>(
        &self,
        nodes: &[Node],
        visit: &mut dyn FnMut(&Node) -> Result<(), E>,
    ) -> Result<(), E> {
        for node in nodes {
            if node.is_single() {
                visit(node)?;
            } else {
                self.each(&self.children(node)?, visit)?;
            }
        }
        Ok(())
    }

    /// The items whose time is in a period, and the others.
    pub(crate) fn split(
        &self,
        mut nodes: Vec<Node>,
        times: fn(&Summary) -> Bounds,
        period: &Range<UnixMillis>,
    ) -> Result<[Vec<Node>; 2]> {
        let mut within = Vec::with_capacity(nodes.len());
        let mut outside = Vec::new();

        while let Some(node) = nodes.pop() {
            let Bounds { first: (first_ms, _), last: (last_ms, _) } = times(&node.summary);

            if period.start.0 <= first_ms && last_ms < period.end.0 {
                within.push(node);
            } else if last_ms < period.start.0 || period.end.0 <= first_ms {
                outside.push(node);
            } else {
                nodes.extend(self.children(&node)?);
            }
        }
        Ok([within, outside])
    }

    /// The items at some claimed positions, which must ascend.
    pub(crate) fn find(&self, mut nodes: Vec<Node>, positions: &[Position]) -> Result<Vec<Node>> {
        let mut found = Vec::new();

        while let Some(node) = nodes.pop() {
            let Bounds { first, last } = node.summary.claimed;
            let next = positions.get(positions.partition_point(|position| *position < first));

            match next.filter(|next| **next <= last) {
                None => {}
                Some(_) if node.is_single() => found.push(node),
                Some(_) => nodes.extend(self.children(&node)?),
            }
        }
        Ok(found)
    }

    /// Takes out the `count` items of the greatest rank, and those that tie with the last. `rank` must give the
    /// greatest rank within a node.
    pub(crate) fn take_greatest<R: Ord + Copy>(
        &self,
        nodes: &mut Vec<Node>,
        count: usize,
        rank: impl Fn(&Summary) -> R,
    ) -> Result<Vec<Node>> {
        if Node::summary_of(nodes).is_none_or(|all| all.count <= count) {
            return Ok(std::mem::take(nodes));
        }

        let ranked = |node: Node| (rank(&node.summary), node);
        let mut heap: BinaryHeap<_> = nodes.drain(..).map(ranked).collect();
        let mut taken = Vec::<Node>::new();

        while let Some(&(greatest, node)) = heap.peek() {
            let is_tie = taken.last().is_some_and(|last| rank(&last.summary) == greatest);
            if taken.len() >= count && !is_tie {
                break;
            }

            heap.pop();
            if node.is_single() {
                taken.push(node);
            } else {
                heap.extend(self.children(&node)?.into_iter().map(ranked));
            }
        }

        nodes.extend(heap.into_iter().map(|(_, node)| node));
        Ok(taken)
    }
}
