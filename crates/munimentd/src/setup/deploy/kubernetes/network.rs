//! Who reaches the member and its replicas from outside the cluster, and which ports the member may dial.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::overlay::{Overlay, Target};
use crate::setup::deploy::Bureau;
use crate::setup::host;

const PEER_SERVICE: Target<'_> = ["Service", "muniment-peer"];
/// The shipped policy already lets the member dial it.
const USUAL_PEER_PORT: u16 = 7444;
/// With the other `externalTrafficPolicy`, a NetworkPolicy would see a node's address instead of the caller's.
const KEEP_SOURCE_ADDRESS: &str = "Local";

pub(super) fn port(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

/// Whether an address is anything but the name of a Service.
fn is_external(address: &str) -> bool {
    !host(address).trim_end_matches(".cluster.local").ends_with(".svc")
}

/// Connects the member with the other members, in both directions.
pub(super) fn connect_peers(bureau: &Bureau<'_>, overlay: &mut Overlay) -> anyhow::Result<()> {
    let own = &bureau.own.contact.peer_address;
    if is_external(own) {
        overlay.add(PEER_SERVICE, "/spec/type", &json!("LoadBalancer"));
    }
    overlay.replace(PEER_SERVICE, "/spec/ports/0/port", &json!(port(own)));

    let listed = bureau.roster.nodes().map(|node| node.contact.peer_address.as_str());
    let configured = bureau.member.require("peer.addresses")?.split(',').map(str::trim);
    let mut ports: BTreeSet<u16> = listed.chain(configured).filter_map(port).collect();
    ports.extend(bureau.plan.peer_ports.iter().map(|port| port.get()));
    ports.remove(&USUAL_PEER_PORT);

    for port in ports {
        overlay.add(["NetworkPolicy", "muniment"], "/spec/egress/1/ports/-", &json!({"port": port}));
    }
    Ok(())
}

/// Opens the client ports to the networks of `--clients-from`, and returns what to tell the operator.
pub(super) fn admit_clients(bureau: &Bureau<'_>, overlay: &mut Overlay) -> Vec<String> {
    let plan = &bureau.plan;
    let member = Some(bureau.client_address()).filter(|address| is_external(address));
    let replica = plan.replica_address.as_deref().filter(|address| plan.replica && is_external(address));

    if plan.clients_from.is_empty() {
        let closed = |address| {
            format!(
                "{address} is not opened to callers outside the cluster; to open it, add --clients-from CIDR"
            )
        };
        return member.into_iter().chain(replica).map(closed).collect();
    }

    for network in &plan.clients_from {
        let callers = json!({"ipBlock": {"cidr": network}});
        overlay.add(["NetworkPolicy", "muniment(-replica)?"], "/spec/ingress/0/from/-", &callers);
    }

    let mut notes = Vec::new();
    if let Some(address) = member {
        let service = expose_member(bureau, overlay, address);
        notes.push(dns_note(address, &service));
    }
    if let Some(address) = replica {
        let service = add_load_balancer(overlay, "muniment-replica", address, &plan.clients_from);
        notes.push(dns_note(address, &service));
    }
    notes
}

fn dns_note(address: &str, service: &str) -> String {
    format!("{} must lead to the load balancer of the Service {service}", host(address))
}

/// Puts the member's client port on a load balancer, and returns the name of its Service.
fn expose_member(bureau: &Bureau<'_>, overlay: &mut Overlay, address: &str) -> String {
    let advertised = bureau.member.require("peer.advertise").ok().filter(|peer| !peer.is_empty());
    let peer = advertised.unwrap_or(&bureau.own.contact.peer_address);

    // One host name leads to one load balancer, which must then have both ports.
    if host(address).eq_ignore_ascii_case(host(peer)) {
        overlay.add(PEER_SERVICE, "/spec/type", &json!("LoadBalancer"));
        overlay.add(PEER_SERVICE, "/spec/externalTrafficPolicy", &json!(KEEP_SOURCE_ADDRESS));
        overlay.add(PEER_SERVICE, "/spec/ports/-", &client_port(address));
        return "muniment-peer".to_owned();
    }

    let service = add_load_balancer(overlay, "muniment", address, &bureau.plan.clients_from);
    // `cluster status` is needed most while the member is not ready.
    overlay.add(["Service", &service], "/spec/publishNotReadyAddresses", &json!(true));
    service
}

/// Adds a Service for the client port of a StatefulSet's pods, and returns its name.
fn add_load_balancer(overlay: &mut Overlay, workload: &str, address: &str, networks: &[String]) -> String {
    let name = format!("{workload}-external");
    let labels = json!({"app.kubernetes.io/name": workload});
    let service = json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "labels": labels},
        "spec": {
            "type": "LoadBalancer",
            "externalTrafficPolicy": KEEP_SOURCE_ADDRESS,
            "loadBalancerSourceRanges": networks,
            "selector": labels,
            "ports": [client_port(address)],
        },
    });

    overlay.resource(&format!("{name}.yaml"), format!("{service:#}\n"));
    name
}

fn client_port(address: &str) -> Value {
    json!({"name": "client", "port": port(address), "targetPort": "client"})
}
