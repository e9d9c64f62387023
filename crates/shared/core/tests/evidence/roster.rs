//! Join requests, invitations and rosters: what they prove, and what they refuse.

use std::sync::LazyLock;

use muniment_core::founding::{Founding, FoundingError};
use muniment_core::handover::Handover;
use muniment_core::invitation::{Invitation, InvitationError, JoinRequest, TEXT_BYTES_MAX};
use muniment_core::members::MemberList;
use muniment_core::roster::{ROSTER_BYTES_MAX, Roster, RosterError, Standing};
use muniment_core::{BureauNumber, Hash, NodeId, Suite, TreeSize};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::fixture::{Bureau, ORIGIN, body, bureaus, cosigned, founding};

const FOUR: NodeId = NodeId(4);

fn invitation(suite: Suite) -> Invitation {
    let bureau = Bureau::new(suite, 4);
    let request = JoinRequest::sign(ORIGIN, suite, bureau.founder(suite), &bureau.admission).expect("valid");
    Invitation::new(request, BureauNumber(4), FOUR, None)
}

fn handover(suite: Suite, list: &MemberList, signers: &[Bureau]) -> Handover {
    let checkpoint = cosigned(body(suite, list, list.from.0, Hash([7; 32])), signers);
    Handover { members: list.encode(), checkpoint }
}

/// Three founders who have invited a fourth bureau, and the member list with it.
fn invited(suite: Suite) -> (Roster, MemberList) {
    let mut roster = Roster::from(founding(suite, &bureaus(suite, 3)));
    roster.invite(invitation(suite)).expect("of this ledger");
    let list = roster.members().changed(None, Some(invitation(suite).node().member()), TreeSize(5));
    (roster, list)
}

/// The fourth bureau has joined, and the first is leaving.
fn sample(suite: Suite) -> Roster {
    let ((mut roster, joined), all) = (invited(suite), bureaus(suite, 4));
    roster.hand_over(handover(suite, &joined, &all)).expect("signed by all");
    let left = joined.changed(Some(NodeId(1)), None, TreeSize(9));
    roster.hand_over(handover(suite, &left, &all)).expect("signed by all");
    roster
}

#[test]
fn the_part_before_long_lists_is_the_roster_of_that_time() {
    let (suite, all) = (Suite::Blake3, bureaus(Suite::Blake3, 17));
    assert_eq!(founding(suite, &all).validate(), Err(FoundingError::TooManyFounders));
    assert_eq!(Founding::decode(&founding(suite, &all).encode()), Err(FoundingError::TooManyFounders));

    let mut roster = Roster::from(founding(suite, &all[..15]));
    let mut earlier = Vec::new();
    for bureau in &all[15..] {
        assert_eq!(roster.before_long_lists(), None);
        roster.complete(roster.epoch());
        earlier.push(roster.clone());

        let node = bureau.founder(suite);
        let request = JoinRequest::sign(ORIGIN, suite, node.clone(), &bureau.admission).unwrap();
        roster.invite(Invitation::new(request, node.number, node.node_id, None)).unwrap();
        let list = roster.members().changed(None, Some(node.member()), TreeSize(node.node_id.0));
        roster.hand_over(handover(suite, &list, &all)).unwrap();
    }

    let shrunk = roster.members().changed(Some(NodeId(1)), None, TreeSize(99));
    roster.hand_over(handover(suite, &shrunk, &all)).unwrap();
    assert_eq!(roster.before_long_lists(), earlier.pop());
}

#[test]
fn a_member_cannot_take_another_bureau_s_trust_domain_by_a_second_join_request() {
    let (suite, bureau) = (Suite::Blake3, Bureau::new(Suite::Blake3, 4));
    let (mut roster, joined) = invited(suite);
    let mut node = bureau.founder(suite);
    node.contact.trust_domain = roster.founding().founders[0].contact.trust_domain.clone();
    let request = JoinRequest::sign(ORIGIN, suite, node, &bureau.admission).unwrap();
    roster.invite(Invitation::new(request, BureauNumber(4), FOUR, None)).unwrap();
    let genuine = handover(suite, &joined, &bureaus(suite, 4));
    assert_eq!(roster.hand_over(genuine), Err(RosterError::ForeignDomain(FOUR)));
}

#[test]
fn the_texts_are_read_back_also_as_mail_delivers_them() {
    let mailed = |text: String| format!("\u{feff}{}\r\n", text.replace('\n', "\r\n")).into_bytes();
    for suite in Suite::ALL {
        let (invitation, roster) = (invitation(suite), sample(suite));
        let request = invitation.request();
        assert_eq!(Invitation::decode(invitation.to_string().as_bytes()).as_ref(), Ok(&invitation));
        for text in [request.to_string().into_bytes(), mailed(request.to_string())] {
            assert_eq!(JoinRequest::decode(&text).as_ref(), Ok(request));
        }
        for text in [roster.encode(), mailed(roster.to_string())] {
            assert_eq!(Roster::decode(&text).as_ref(), Ok(&roster));
        }
        let founding = roster.founding().to_string();
        for text in [mailed(founding.clone()), founding.replace('\n', " \t\n\n").into_bytes()] {
            assert_eq!(Roster::decode(&text).unwrap().founding().ledger_id(), roster.founding().ledger_id());
        }
    }
    assert_eq!(JoinRequest::decode(&vec![b'a'; TEXT_BYTES_MAX + 1]), Err(InvitationError::TooLarge));
    assert_eq!(Roster::decode(&vec![b'a'; ROSTER_BYTES_MAX + 1]), Err(RosterError::TooLarge));
}

#[test]
fn a_node_is_invited_then_a_member_and_votes_until_its_removal_is_complete() {
    assert_eq!(invited(Suite::Blake3).0.standing(FOUR), Some(Standing::Invited));
    let mut roster = sample(Suite::Blake3);
    let standings = |roster: &Roster| [1, 4, 5].map(|node| roster.standing(NodeId(node)));
    assert_eq!(standings(&roster), [Some(Standing::Leaving), Some(Standing::Member), None]);
    roster.complete(2);
    assert_eq!(standings(&roster), [Some(Standing::Removed), Some(Standing::Member), None]);
    let mut first = Roster::from(roster.founding().clone());
    first.merge(&roster).expect("it continues the founding file");
    assert_eq!(first, roster);
}

#[test]
fn a_member_list_needs_both_quorums_and_a_join_request_for_its_keys() {
    let suite = Suite::Blake3;
    let ((mut roster, list), all) = (invited(suite), bureaus(suite, 4));
    // Two founders are a quorum of the old list only. One founder and the new bureau are a quorum of neither
    // list.
    for signers in [&all[..2], &all[2..]] {
        assert!(matches!(roster.hand_over(handover(suite, &list, signers)), Err(RosterError::Handover(_))));
    }
    roster.drop_open_invitations(None);
    assert_eq!(roster.hand_over(handover(suite, &list, &all)), Err(RosterError::Uninvited(FOUR)));
    assert_eq!(roster.merge(&sample(Suite::Sm3)), Err(RosterError::OtherLedger));
    assert!(roster.invite(invitation(Suite::Sm3)).is_err());
    assert_eq!(roster.epoch(), 0);
}

/// Replaces a piece of a text by a piece of itself and some other bytes.
fn spliced(text: String) -> impl Strategy<Value = Vec<u8>> {
    let (text, pieces) = (text.into_bytes(), (0_usize..80, 0_usize..80));
    let choices = (0..text.len(), 0..text.len(), pieces, prop::collection::vec(any::<u8>(), 0..2));
    choices.prop_map(move |(at, from, (removed, taken), other)| {
        let (piece, end) = (&text[from..(from + taken).min(text.len())], (at + removed).min(text.len()));
        [&text[..at], piece, &other, &text[end..]].concat()
    })
}

static INVITATION: LazyLock<Invitation> = LazyLock::new(|| invitation(Suite::Sha256));
static ROSTER: LazyLock<Roster> = LazyLock::new(|| sample(Suite::Sha256));

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 1_000,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_change_gives_another_join_request(text in spliced(INVITATION.request().to_string())) {
        prop_assert!(JoinRequest::decode(&text).ok().is_none_or(|read| read == *INVITATION.request()));
    }

    #[test]
    fn an_invitation_has_one_text(text in spliced(INVITATION.to_string())) {
        if let Ok(read) = Invitation::decode(&text) {
            prop_assert_eq!(read.request(), INVITATION.request());
            prop_assert_eq!(read.to_string().into_bytes(), text);
        }
    }

    #[test]
    fn no_change_gives_a_roster_other_members(text in spliced(ROSTER.to_string())) {
        prop_assert!(Roster::decode(&text).ok().is_none_or(|read| ROSTER.lists().starts_with(read.lists())));
    }
}
