//! The locking helper of this module.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks, ignoring poisoning: the guarded data is consistent between any two statements, so a panic cannot
/// harm it.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
