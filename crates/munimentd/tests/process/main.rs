//! Tests with real `munimentd` processes: three members under three bureaus' CAs. They are called by
//! `muniment-client`, by raw connections, and by callers that must be refused. A fake member returns false
//! responses.

#[cfg(test)]
mod authority;
#[cfg(test)]
mod builds;
#[cfg(test)]
mod certificates;
#[cfg(test)]
mod damage;
#[cfg(test)]
mod dev;
#[cfg(test)]
mod dialler;
#[cfg(test)]
mod environment;
#[cfg(test)]
mod failover;
#[cfg(test)]
mod flood;
#[cfg(test)]
mod fsck;
#[cfg(test)]
mod full_disk;
#[cfg(test)]
mod honest;
#[cfg(test)]
mod idle;
#[cfg(test)]
mod json_output;
#[cfg(test)]
mod kills;
#[cfg(test)]
mod ledger;
#[cfg(test)]
mod liar;
#[cfg(test)]
mod lies;
#[cfg(test)]
mod link_faults;
#[cfg(test)]
mod load;
#[cfg(test)]
mod lost_majority;
#[cfg(test)]
mod malformed;
#[cfg(test)]
mod metrics;
#[cfg(test)]
mod power_cuts;
#[cfg(test)]
mod proxy;
#[cfg(test)]
mod reads;
#[cfg(test)]
mod rejoin_kills;
#[cfg(test)]
mod rollback;
#[cfg(test)]
mod serve;
#[cfg(test)]
mod signed_writes;
#[cfg(test)]
mod slow_disks;
#[cfg(test)]
mod slow_link;
#[cfg(test)]
mod slow_readers;
#[cfg(test)]
mod tls_refusals;
#[cfg(test)]
mod volume;
#[cfg(test)]
mod watchers;
