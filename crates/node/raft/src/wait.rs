//! Waiting for a condition that other tasks change.

use tokio::sync::Notify;

/// Waits until `poll` returns a value. It is called again after each notification.
pub(crate) async fn wait_until<T>(changed: &Notify, mut poll: impl FnMut() -> Option<T>) -> T {
    loop {
        let mut changed = std::pin::pin!(changed.notified());
        // Register before polling, so that a change in between is not missed.
        changed.as_mut().enable();
        if let Some(found) = poll() {
            return found;
        }
        changed.await;
    }
}
