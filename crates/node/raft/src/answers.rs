//! Signatures for the answers to queries. A member signs only what it has evaluated on its own copy.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use muniment_core::answer::Statement;
use muniment_core::members::Member;
use muniment_core::reader::Reader;
use muniment_core::{Hash, LeafIndex, NodeId, canonical, v1};
use muniment_state_machine::Scope;
use openraft::AsyncRuntime as _;
use thiserror::Error;

use crate::environment::Environment;
use crate::log::codec::{CodecError, put_block};
use crate::notary::root_at;
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;

/// How long a peer may take for one page. It examines at most 65,536 leaves.
const PEER_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a page has too few signatures.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Unsigned {
    /// A quorum would sign a page ending at this leaf. Members whose index lags evaluate less of the range.
    #[error("a quorum got only as far as leaf {0}")]
    Shorter(LeafIndex),
    /// Too few members signed.
    #[error("{needed} bureaus must sign the answer, but {why}")]
    NoQuorum {
        /// The number of signatures needed.
        needed: u32,
        /// Why each of the other members did not sign.
        why: String,
    },
}

/// Collects signatures of the members of the statement's epoch until there is a quorum.
pub(crate) async fn collect<R: Environment>(
    core: &Core<R>,
    question: &v1::Question,
    scope: Scope,
    statement: &Statement,
    timeout: Duration,
) -> Result<Vec<v1::AnswerSignature>, Unsigned> {
    let members = core.membership.now();
    let list = members.at(statement.size);

    let mut message = Kind::Question.message();
    message.extend(Statement { leaves: scope_marker(scope), ..statement.clone() }.encode());
    put_block(&mut message, &canonical::encode(question));
    let message = Bytes::from(message);
    let timeout = timeout.min(PEER_TIMEOUT);

    let mut replies = FuturesUnordered::new();
    for member in &list.members {
        let message = message.clone();
        replies.push(
            async move { (member, request_signature(core, member, statement, message, timeout).await) },
        );
    }

    let mut signatures = Vec::new();
    let mut shorter = Vec::new();
    let mut failures = Vec::new();
    while let Some((member, reply)) = replies.next().await {
        match reply {
            Some((theirs, signature)) if theirs == *statement => {
                signatures.push(v1::AnswerSignature { bureau: member.number.0, signature });
            }
            Some((theirs, _))
                if statement.range.start < theirs.range.end && theirs.range.end < statement.range.end =>
            {
                shorter.push(theirs.range.end);
            }
            Some(_) => {
                tracing::error!(bureau = member.code, "a member signed other matches for a query");
                failures.push(format!("{} found other matches", member.code));
            }
            None => failures.push(format!("{} did not sign", member.code)),
        }

        if signatures.len() >= list.q as usize {
            signatures.sort_unstable_by_key(|signature| signature.bureau);
            return Ok(signatures);
        }
    }

    shorter.sort_unstable();
    match shorter.into_iter().nth_back(list.q as usize - signatures.len() - 1) {
        Some(until) => Err(Unsigned::Shorter(until)),
        None => Err(Unsigned::NoQuorum { needed: list.q, why: failures.join(", and ") }),
    }
}

/// What a request has in place of the hash of its matches, which no receiver reads. Members of release 0.5.0 expect the
/// scope there.
const fn scope_marker(scope: Scope) -> Hash {
    Hash([scope as u8; 32])
}

/// Sends the query to a member. Returns the statement that the member signed, if its signature is valid.
async fn request_signature<R: Environment>(
    core: &Core<R>,
    member: &Member,
    statement: &Statement,
    message: Bytes,
    timeout: Duration,
) -> Option<(Statement, Vec<u8>)> {
    if member.node_id == core.me {
        return Some((statement.clone(), sign(core, statement)?.to_vec()));
    }

    let call = core.transport.call(member.node_id, Lane::Bulk, message);
    let reply = R::Runtime::timeout(timeout, call).await.ok()?.ok()?;

    let mut reader = Reader::new(&reply);
    let theirs = Statement::read(&mut reader).ok()??;
    let signature = &reply[reader.at()..];
    theirs.is_signed(core.membership.origin(), member, signature).then(|| (theirs, signature.to_vec()))
}

fn sign<R: Environment>(core: &Core<R>, statement: &Statement) -> Option<[u8; 64]> {
    let may_sign = core.lifecycle.may_sign() && !core.published.view().files.is_damaged();
    may_sign.then(|| statement.sign(core.membership.origin(), &core.answering.key))
}

/// Evaluates a peer's question over the range of its statement, and signs this node's own result.
pub(crate) async fn respond<R: Environment>(
    core: &Arc<Core<R>>,
    from: NodeId,
    reader: &mut Reader<'_>,
) -> Result<Option<Bytes>, CodecError> {
    let Some(requested) = Statement::read(reader)? else { return Ok(None) };
    // Require the canonical form, so that a member never signs a question that it understands only in part.
    let question =
        canonical::decode(reader.block()?).ok().filter(|question: &v1::Question| question.check().is_ok());
    let Some(question) = question else { return Ok(None) };
    reader.end()?;

    Ok(own_statement(core, from, question, &requested).await.and_then(|own| {
        let signature = sign(core, &own)?;
        Some([own.encode(), signature.to_vec()].concat().into())
    }))
}

async fn own_statement<R: Environment>(
    core: &Core<R>,
    from: NodeId,
    question: v1::Question,
    requested: &Statement,
) -> Option<Statement> {
    let (evaluator, permit) = core.answering.admit(from)?;

    let reached =
        core.published.wait_for(|| Some(core.published.view()).filter(|view| view.size >= requested.size));
    let view = R::Runtime::timeout(core.timings.peer_call, reached).await.ok()?;

    let suite = core.membership.suite();
    let is_own = requested.ledger_id == core.membership.now().verifier.trust().ledger_id
        && requested.root == root_at(suite, requested.size, &view.files).ok()?
        && requested.question == question.digest(suite)
        && !requested.range.is_empty()
        && requested.range.end.0 <= requested.size.0;
    if !is_own {
        return None;
    }

    let marked = Scope::ALL.into_iter().find(|scope| scope_marker(*scope) == requested.leaves);
    let scope = marked.unwrap_or(Scope::Ledger);

    let matches = evaluator.evaluate(question, scope, view, requested.range.clone(), permit).await?;
    Some(requested.with_matches(suite, matches.until, &matches.leaves))
}
