package muniment.client;

import io.grpc.Deadline;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import muniment.client.records.LedgerRecord;

/** The steps of one permit, on a real ledger. They go on while the client is closing. */
final class PermitCalls implements PlannedPermit.Ledger {
  private final MunimentClient client;
  private final Writes writes;
  private final Confirmation confirmation;
  private final Deadline deadline;

  PermitCalls(MunimentClient client, Confirmation confirmation, Deadline deadline) {
    this.client = client;
    this.writes = client.session().writes();
    this.confirmation = Objects.requireNonNull(confirmation);
    this.deadline = deadline;
  }

  @Override
  public FoundAuthorisation findBriefly(LedgerRecord access) {
    Deadline soon = deadline.minimum(Deadline.after(1, TimeUnit.SECONDS));
    return client.session().reads().findAuthorisation(access, soon);
  }

  @Override
  public FoundAuthorisation find(LedgerRecord access) {
    return client.session().reads().findAuthorisation(access, deadline);
  }

  @Override
  public PlannedAccess.Judged judge(LedgerRecord undated) {
    return client.checkSettled(undated, deadline);
  }

  @Override
  public Submitted submitIfAllowed(LedgerRecord dated) {
    Submission submission = writes.prepare(List.of(dated), new Condition.Allowed());
    try {
      return writes.writeTrusted(submission, confirmation, deadline);
    } catch (OutcomeUnknownException | ReceiptUnavailableException | VerificationException e) {
      // Any other error means that nothing was written.
      client.session().unserved().correctIfWritten(dated, submission);
      throw e;
    }
  }

  @Override
  public Submitted submitAttempt(LedgerRecord attempt) {
    Submission submission = writes.prepare(List.of(attempt));
    return writes.write(List.of(submission), Confirmation.COMMIT, deadline).getFirst();
  }

  @Override
  public Submitted submitCorrection(LedgerRecord correction) {
    return client.submit(correction, confirmation);
  }
}
