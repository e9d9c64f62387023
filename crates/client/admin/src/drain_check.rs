//! Whether a member may be stopped.

use std::fmt;

use muniment_client::Client;
use muniment_proto::admin::v1::{GetStatusResponse, Member};

use crate::{Error, Result};

/// What would happen if one member, the target, were stopped.
#[derive(Debug, PartialEq, Eq)]
pub struct DrainCheck {
    /// The codes of the other members that are healthy voters.
    healthy: Vec<String>,
    /// The other members that responded but are unhealthy.
    unhealthy: Vec<String>,
    /// The other members that did not respond.
    silent: Vec<String>,
    /// Whether the healthy others can reach each other and form a majority.
    keeps_quorum: bool,
    /// For how many seconds the reporting member has been without a quorum, and so unable to write.
    stalled_seconds: Option<u64>,
    /// What would stop the target from rejoining, by its own report. `None` if it was not asked.
    blockers: Option<Vec<String>>,
    /// Whether the target responds to the others.
    is_up: bool,
    /// The codes of the other members that could not open a new connection to the target.
    unconnected: Vec<String>,
}

impl DrainCheck {
    /// Asks every member in the context, each of which polls its peers. Any member can report the healthy voters,
    /// but a partitioned one learns less, and an administrator can often reach only their own.
    pub async fn ask(client: &Client, code: &str) -> Result<Self> {
        let mut best = None::<Self>;
        let mut blockers = None;
        let mut unconnected = Vec::new();
        let mut first_error = None;

        for (_, status) in client.status_now().await {
            match status.map_err(Error::Call).and_then(|status| Self::of(code, &status)) {
                Ok(mut check) => {
                    blockers = blockers.or(check.blockers.take());
                    unconnected.append(&mut check.unconnected);

                    // Prefer the most complete view: a partitioned member would report the others as missing.
                    let rank = |check: &Self| (check.keeps_quorum, check.healthy.len());
                    if best.as_ref().is_none_or(|best| rank(best) < rank(&check)) {
                        best = Some(check);
                    }
                }
                Err(error) => drop(first_error.get_or_insert(error)),
            }
        }
        unconnected.sort_unstable();
        unconnected.dedup();

        let Some(best) = best else { return Err(first_error.unwrap_or_else(Error::no_endpoints)) };
        match first_error {
            // Only the target knows whether it could rejoin, and it may be the member whose request failed.
            Some(first_error) if best.keeps_quorum && best.is_up && blockers.is_none() => Err(first_error),
            _ => Ok(Self { blockers, unconnected, ..best }),
        }
    }

    /// Builds the check for the target `code` from one member's status.
    fn of(code: &str, status: &GetStatusResponse) -> Result<Self> {
        let members = status.members.as_ref().map_or(&[][..], |list| &list.members);
        let Some(target) = members.iter().find(|member| member.code == code).map(|member| member.node_id)
        else {
            let codes: Vec<&str> = members.iter().map(|member| member.code.as_str()).collect();
            return Err(Error::Missing(format!(
                "no member bureau {code}; the members are {}",
                codes.join(", ")
            )));
        };

        let node = status.node.clone().unwrap_or_default();
        let keeps_quorum = members
            .iter()
            .any(|member| member.code == code && node.dispensable_node_ids.contains(&member.node_id));

        let others = members.iter().filter(|member| member.code != code);
        let (healthy, rest): (Vec<_>, Vec<_>) =
            others.partition(|member| node.carrier_node_ids.contains(&member.node_id));
        let (silent, unhealthy): (Vec<_>, Vec<_>) =
            rest.into_iter().partition(|member| node.silent_node_ids.contains(&member.node_id));
        let codes = |members: Vec<&Member>| members.into_iter().map(|member| member.code.clone()).collect();

        let own =
            members.iter().find(|member| member.node_id == node.node_id).map(|member| member.code.clone());
        // A failed connection is no obstacle if the target is already down.
        let is_up = !node.silent_node_ids.contains(&target);
        let is_unconnected = status.unconnected_node_ids.contains(&target) && is_up;

        Ok(Self {
            healthy: codes(healthy),
            unhealthy: codes(unhealthy),
            silent: codes(silent),
            keeps_quorum,
            stalled_seconds: node.quorum_lost.map(|lost| lost.seconds),
            blockers: (target == node.node_id).then(|| status.restart_hindrances.clone()),
            is_up,
            unconnected: own.filter(|_| is_unconnected).into_iter().collect(),
        })
    }

    /// Writes which other members are silent or unhealthy.
    fn write_unhealthy(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.silent.is_empty() {
            write!(f, "; {} did not respond", list(&self.silent))?;
        }
        if !self.unhealthy.is_empty() {
            let unhealthy = list(&self.unhealthy);
            write!(
                f,
                "; {unhealthy} responded as unhealthy (lagging, halted, damaged, stopping, wrong clock or full \
                 disk): see `/readyz?verbose` there"
            )?;
        }
        Ok(())
    }

    /// Whether the others keep a quorum and the target, unless already down, confirms that it could rejoin.
    #[must_use]
    pub fn may_be_stopped(&self) -> bool {
        let can_rejoin = self.blockers.as_ref().map_or(!self.is_up, Vec::is_empty);
        self.keeps_quorum && can_rejoin && !self.is_cut_off()
    }

    /// Whether the target and the members that can connect to it fall short of a majority.
    fn is_cut_off(&self) -> bool {
        let others = self.healthy.len() + self.unhealthy.len() + self.silent.len();
        !self.unconnected.is_empty() && 2 * (others - self.unconnected.len().min(others) + 1) <= others + 1
    }
}

impl fmt::Display for DrainCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let others = self.healthy.len() + self.unhealthy.len() + self.silent.len();
        let is_majority = self.healthy.len() > others.div_ceil(2);
        let healthy = list(&self.healthy);

        match (self.keeps_quorum, is_majority, &self.blockers) {
            (true, _, Some(blockers)) if !blockers.is_empty() => {
                return write!(f, "it could not rejoin: {}", blockers.join("; "));
            }
            (true, _, _) if self.is_cut_off() => {
                return write!(
                    f,
                    "it could not rejoin: {} cannot open a new connection to it",
                    list(&self.unconnected)
                );
            }
            (true, true, _) => {
                write!(f, "{healthy} would keep a quorum without it")?;
                self.write_unhealthy(f)?;
            }
            (true, false, _) => {
                f.write_str(
                    "the others would keep a quorum, according to a peer of the member that responded",
                )?;
            }
            (false, true, _) => {
                write!(f, "{healthy} would remain, ")?;
                return match self.stalled_seconds {
                    Some(seconds) => write!(f, "but the ledger has accepted no record for {seconds} s"),
                    None => f.write_str("but cannot all reach each other"),
                };
            }
            (false, false, _) => {
                write!(f, "{healthy} would remain, which is not a majority")?;
                self.write_unhealthy(f)?;
                return f.write_str(
                    ". If the member that responded is partitioned, its view is incomplete: also check \
                     through another member",
                );
            }
        }

        match self.blockers {
            None if self.is_up => f.write_str(
                "; only that member can confirm that it could rejoin after a restart: use a context of its \
                 bureau",
            ),
            _ => Ok(()),
        }
    }
}

fn list(codes: &[String]) -> String {
    if codes.is_empty() { "no member".to_owned() } else { codes.join(", ") }
}

#[cfg(test)]
mod tests {
    use muniment_proto::admin::v1::{MemberList, NodeStatus, QuorumLost};

    use super::*;

    #[test]
    fn a_member_may_be_stopped_only_if_the_others_keep_a_quorum_and_it_can_rejoin() {
        let members = |count: u64| {
            let member = |id| Member { code: format!("bureau-{id}"), node_id: id, ..Member::default() };
            Some(MemberList { members: (1..=count).map(member).collect(), ..MemberList::default() })
        };
        let status = |healthy_voters: &[u64], silent: &[u64], dispensable: &[u64]| {
            let node = NodeStatus {
                node_id: 1,
                carrier_node_ids: healthy_voters.to_vec(),
                silent_node_ids: silent.to_vec(),
                dispensable_node_ids: dispensable.to_vec(),
                ..NodeStatus::default()
            };
            GetStatusResponse { node: Some(node), members: members(3), ..GetStatusResponse::default() }
        };
        let check = |healthy_voters, silent, dispensable| {
            let check = DrainCheck::of("bureau-1", &status(healthy_voters, silent, dispensable))
                .expect("it is a member");
            (check.keeps_quorum, check.to_string())
        };
        let (may_stop, report) = check(&[1, 2, 3], &[], &[1, 2, 3]);
        assert!(may_stop && report == "bureau-2, bureau-3 would keep a quorum without it", "{report}");
        let (may_stop, report) = check(&[1, 2], &[3], &[3]);
        let expected = "bureau-2 would remain, which is not a majority; bureau-3 did not respond. ";
        assert!(!may_stop && report.starts_with(expected), "{report}");
        let (may_stop, report) = check(&[1, 2], &[], &[3]);
        assert!(!may_stop && report.contains("; bureau-3 responded as unhealthy (lagging"), "{report}");
        let (may_stop, report) = check(&[1, 2], &[3], &[1]);
        let expected = "the others would keep a quorum, according to a peer";
        assert!(may_stop && report.starts_with(expected), "{report}");
        let (may_stop, report) = check(&[1], &[2, 3], &[]);
        assert!(
            !may_stop
                && report.starts_with("no member would remain")
                && report.ends_with("also check through another member"),
            "{report}"
        );
        let (may_stop, report) = check(&[1, 2, 3], &[], &[2]);
        let expected = "bureau-2, bureau-3 would remain, but cannot all reach each other";
        assert!(!may_stop && report == expected, "{report}");
        let mut lost = status(&[1, 2, 3], &[], &[]);
        let node = lost.node.as_mut().expect("it has one");
        node.quorum_lost = Some(QuorumLost { seconds: 12, missing_node_ids: vec![] });
        let report = DrainCheck::of("bureau-1", &lost).expect("it is a member").to_string();
        assert_eq!(report, "bureau-2, bureau-3 would remain, but the ledger has accepted no record for 12 s");
        let mut refused = status(&[1, 2, 3], &[], &[1, 2, 3]);
        refused.restart_hindrances = vec!["node 2 refuses its certificate".to_owned()];
        let report = DrainCheck::of("bureau-1", &refused).expect("it is a member");
        assert!(!report.may_be_stopped());
        assert_eq!(report.to_string(), "it could not rejoin: node 2 refuses its certificate");
        let mut unconnected = DrainCheck::of("bureau-3", &refused).expect("it is a member");
        unconnected.unconnected = vec!["bureau-1".to_owned(), "bureau-2".to_owned()];
        assert!(!unconnected.may_be_stopped());
        let report = unconnected.to_string();
        assert_eq!(report, "it could not rejoin: bureau-1, bureau-2 cannot open a new connection to it");
        unconnected.unconnected.truncate(1);
        assert!(
            !unconnected.may_be_stopped() && unconnected.to_string().ends_with("use a context of its bureau"),
            "it was not asked"
        );
        unconnected.blockers = Some(Vec::new());
        assert!(unconnected.may_be_stopped(), "it would be back with the other one");
        let report = DrainCheck::of("bureau-2", &refused).expect("it is a member");
        assert!(
            !report.may_be_stopped() && report.to_string().ends_with("use a context of its bureau"),
            "{report}"
        );
        let unknown = DrainCheck::of("hefei", &status(&[1, 2, 3], &[], &[])).expect_err("no such bureau");
        assert!(unknown.to_string().contains("bureau-1, bureau-2, bureau-3"), "{unknown}");
    }
}
