package muniment.client;

import io.grpc.Deadline;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * Lets one thread at a time work on the pin. Unlike with a lock, a thread whose work another one
 * has done returns at once, and waits for no later write of the file.
 */
final class Turn {
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition ended = lock.newCondition();
  private boolean isTaken;

  void run(BooleanSupplier isDone, Runnable work, Deadline deadline) {
    if (!take(isDone, deadline)) {
      return;
    }
    try {
      work.run();
    } finally {
      lock.lock();
      isTaken = false;
      ended.signalAll();
      lock.unlock();
    }
  }

  private boolean take(BooleanSupplier isDone, Deadline deadline) {
    lock.lock();
    try {
      while (!isDone.getAsBoolean()) {
        if (!isTaken) {
          isTaken = true;
          return true;
        }
        if (!ended.await(Deadlines.nanosLeft(deadline), TimeUnit.NANOSECONDS)) {
          throw new UnavailableException(
              "the deadline passed while waiting for a consistency proof", null);
        }
      }
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnavailableException(
          "the thread was interrupted while waiting for a consistency proof", e);
    } finally {
      lock.unlock();
    }
  }
}
