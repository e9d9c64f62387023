//! Processes of `munimentd`: three members under three bureaus' CAs, and who calls them: `muniment-client`, raw connections, and
//! whoever must not get in. One member that lies stands in for a fault.

#[cfg(test)]
mod authority;
#[cfg(test)]
mod builds;
#[cfg(test)]
mod certificates;
#[cfg(test)]
mod comebacks;
#[cfg(test)]
mod damage;
#[cfg(test)]
mod dev;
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
mod kills;
#[cfg(test)]
mod ledger;
#[cfg(test)]
mod liar;
#[cfg(test)]
mod lies;
#[cfg(test)]
mod load;
#[cfg(test)]
mod lost_majority;
#[cfg(test)]
mod malformed;
#[cfg(test)]
mod metrics;
#[cfg(test)]
mod misuse;
#[cfg(test)]
mod narrow_line;
#[cfg(test)]
mod power_cuts;
#[cfg(test)]
mod proxy;
#[cfg(test)]
mod reads;
#[cfg(test)]
mod rollback;
#[cfg(test)]
mod serve;
#[cfg(test)]
mod signed_writes;
#[cfg(test)]
mod slow_disks;
#[cfg(test)]
mod slow_readers;
#[cfg(test)]
mod surroundings;
#[cfg(test)]
mod volume;
#[cfg(test)]
mod watchers;
#[cfg(test)]
mod ways;
#[cfg(test)]
mod wire;
