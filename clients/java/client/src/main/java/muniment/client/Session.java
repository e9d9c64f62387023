package muniment.client;

import io.grpc.Context;
import java.util.concurrent.Executor;
import java.util.function.UnaryOperator;

/** The parts of a client, which its views with other deadlines share. */
record Session(
    KnownEpochs epochs,
    Cluster cluster,
    Pin pin,
    Reads reads,
    Receipts receipts,
    Writes writes,
    PendingWrites pending,
    RememberedGrants grants,
    UnservedRecords unserved,
    Executor executor,
    UnaryOperator<Runnable> taskDecorator,
    int bureau) {
  /**
   * Returns a task for another thread that keeps this thread's span. The fork drops the context's
   * deadline and cancellation, because a write must outlive the request that started it.
   */
  Runnable inCallersContext(Runnable task) {
    return Context.current().fork().wrap(taskDecorator.apply(task));
  }
}
