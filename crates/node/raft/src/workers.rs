//! Starts the workers of a node.

use std::sync::Arc;

use muniment_storage::DataDir;
use tokio::sync::mpsc;

use crate::environment::Environment;
use crate::lifecycle::Lifecycle;

/// Starts workers that count as running until they end, and keep the directory locked until then.
pub(crate) struct Workers<R> {
    pub(crate) environment: R,
    pub(crate) data_dir: Arc<DataDir>,
    pub(crate) running: mpsc::Sender<()>,
    pub(crate) lifecycle: Lifecycle,
}

impl<R: Environment> Workers<R> {
    pub(crate) fn start(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        let running = self.running.clone();
        let data_dir = Arc::clone(&self.data_dir);
        let work = self.lifecycle.clone().guard(name, work);
        self.environment.spawn_worker(name, async move {
            work.await;
            // Release the directory first: a caller that waits for the last worker opens it next.
            drop(data_dir);
            drop(running);
        });
    }
}
