//! A store follows the provider's half that covers a consumer's.

use serde_json::json;

use super::following::Following;
use crate::invariants::Run as _;
use crate::other_half::passed_on;
use crate::samples::*;
use crate::situations::{THEN, granted};

#[test]
fn a_store_has_no_open_finding_about_a_lawful_recipient() {
    for is_provider_first in [true, false] {
        let (mut model, grant) = granted(json!({"onward_allowed": true}));
        let mut followers = [BOZHOU, WUHU, AUDITOR].map(|bureau| Following::in_memory(bureau, None));

        // The halves are on both sides of a midnight.
        let provided = (BOZHOU, passed_on("provider", THEN - 1, cites(grant)));
        let received = (WUHU, passed_on("consumer", THEN, json!({})));

        for (bureau, half) in if is_provider_first { [provided, received] } else { [received, provided] } {
            model.add(bureau, &half);
            followers.iter_mut().for_each(|following| following.check_round(&model));
        }

        let states = Vec::from_iter(model.findings(WUHU, None).iter().map(|row| row["state"].clone()));
        assert_eq!(json!(states), if is_provider_first { json!([]) } else { json!(["cleared"]) });
    }
}
