package muniment.client;

import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import muniment.client.PlannedAccess.Judged;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Outcome;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.RecordOuterClass.Side;

/**
 * One call of {@link LedgerClient#permit}, for the real client and the fake. "Permits" in {@code
 * docs/clients/README.md} specifies the steps.
 */
final class PlannedPermit {
  private static final int SUBMISSIONS_MAX = 3;

  /** What the steps need from a client. */
  interface Ledger {
    FoundAuthorisation find(LedgerRecord access);

    /** The same, but gives up soon if the own nodes do not answer. */
    default FoundAuthorisation findBriefly(LedgerRecord access) {
      return find(access);
    }

    /** Checks a record at a settled instant. */
    Judged judge(LedgerRecord undated);

    /**
     * Appends a record, or refuses it with {@link Reason#CONDITION_FAILED}. If it throws when the
     * record may be in the ledger, it also sees to the correction.
     */
    Submitted submitIfAllowed(LedgerRecord dated);

    Submitted submitAttempt(LedgerRecord attempt);

    /** Serves {@link Permit#notServed}, which comes after the permit's own deadline. */
    Submitted submitCorrection(LedgerRecord correction);
  }

  private final LedgerRecord planned;
  private final RememberedGrants grants;

  PlannedPermit(LedgerRecord record, RememberedGrants grants) {
    Record message = record.toMessage();
    if (!message.hasAccessExecuted() && !message.hasLicenceUsed()) {
      throw new IllegalArgumentException(
          "a permit is for an access or the use of a licence, not " + message.getBodyCase());
    }
    if (message.getAccessExecuted().getSide() == Side.SIDE_CONSUMER) {
      throw new IllegalArgumentException(
          "the access is the consumer's side, and a permit is for the side that serves: check the"
              + " access, make the call, and then submit the record");
    }
    if (message.hasOccurredAt() || message.hasStream()) {
      throw new IllegalArgumentException(
          "a permit's record has no time and no stream position: leave them out");
    }

    this.planned = message.hasAccessExecuted() ? asSucceeded(record) : record;
    this.grants = grants;
  }

  private static LedgerRecord asSucceeded(LedgerRecord access) {
    Outcome outcome = access.toMessage().getAccessExecuted().getOutcome();
    if (outcome == Outcome.OUTCOME_SUCCEEDED) {
      return access;
    }
    if (outcome != Outcome.OUTCOME_UNSPECIFIED) {
      throw new IllegalArgumentException(
          "a permit is for an access that succeeds: submit one with " + outcome + " instead");
    }

    Record.Builder changed = access.toMessage().toBuilder();
    changed.getAccessExecutedBuilder().setOutcome(Outcome.OUTCOME_SUCCEEDED);
    return LedgerRecord.fromMessage(changed.build());
  }

  Permit obtain(Ledger ledger) {
    LedgerRecord dated = withLikelyGrant(ledger).toBuilder().occurredAt(Instant.now()).build();

    for (int submissions = 1; ; submissions++) {
      try {
        return submit(ledger, dated);
      } catch (RefusedException refusal) {
        if (refusal.reason() != Reason.CONDITION_FAILED) {
          throw refusal;
        }

        // Either the record is denied, or only its grant or this machine's clock was out of date.
        dated = planned.toMessage().hasLicenceUsed() ? checkLicence(ledger) : checkAccess(ledger);
        if (submissions == SUBMISSIONS_MAX) {
          throw refusal;
        }
      }
    }
  }

  private static Permit submit(Ledger ledger, LedgerRecord dated) {
    try {
      return new Permit(dated, ledger.submitIfAllowed(dated), ledger::submitCorrection);
    } catch (OutcomeUnknownException | ReceiptUnavailableException e) {
      // These invite the caller to finish the write and then serve, while it is being corrected.
      throw OutcomeUnknownException.ofPermit(e.getCause());
    }
  }

  private LedgerRecord withLikelyGrant(Ledger ledger) {
    if (!needsGrant()) {
      return planned;
    }

    Optional<RememberedGrants.Found> remembered = grants.of(planned);
    if (remembered.isEmpty()) {
      return search(ledger).record();
    }

    if (!remembered.get().isRecent()) {
      try {
        FoundAuthorisation found = ledger.findBriefly(planned);
        grants.update(found);
        return found.record();
      } catch (UnavailableException _) {
        // A client with a bound key must get permits while its own nodes are down.
        grants.renew(planned);
      }
    }
    return Citation.replace(planned, OptionalLong.of(remembered.get().leaf()));
  }

  private boolean needsGrant() {
    Record message = planned.toMessage();
    return message.hasAccessExecuted() && !message.getAccessExecuted().hasAuthorisation();
  }

  private FoundAuthorisation search(Ledger ledger) {
    FoundAuthorisation found = ledger.find(planned);
    grants.update(found);
    return found;
  }

  /** Returns the access as the check allowed it, or throws the denial. */
  private LedgerRecord checkAccess(Ledger ledger) {
    LedgerRecord cited = planned;
    OptionalLong unconfirmed = OptionalLong.empty();
    if (needsGrant()) {
      FoundAuthorisation found = search(ledger);
      cited = found.record();
      unconfirmed = found.unconfirmed();
    }

    CheckedAccess checked = new PlannedAccess(cited).check(ledger::judge);
    if (checked.isAllowed() && !checked.isPurposeMissing()) {
      return checked.record();
    }

    DeniedException denial = new DeniedException(checked, unconfirmed);
    recordAttempt(ledger, asRefused(checked.record()), denial);
    throw denial;
  }

  /** Returns the use as the check allowed it, or throws the denial. */
  private LedgerRecord checkLicence(Ledger ledger) {
    LicenceCheck checked = new PlannedLicenceUse(planned).check(ledger::judge);
    if (checked.isAllowed()) {
      return checked.record().orElseThrow();
    }

    DeniedException denial = new DeniedException(checked);
    checked.record().ifPresent(onlyChecked -> recordAttempt(ledger, onlyChecked, denial));
    throw denial;
  }

  private static LedgerRecord asRefused(LedgerRecord access) {
    Record.Builder changed = access.toMessage().toBuilder();
    changed
        .getAccessExecutedBuilder()
        .setOutcome(Outcome.OUTCOME_REFUSED)
        .clearRows()
        .clearSubjects()
        .clearResponseDigest()
        .clearResponseBytes();
    return LedgerRecord.fromMessage(changed.build());
  }

  private static void recordAttempt(Ledger ledger, LedgerRecord attempt, DeniedException denial) {
    try {
      denial.setAttempt(ledger.submitAttempt(attempt).leaf());
    } catch (MunimentException e) {
      denial.addSuppressed(e);
    }
  }
}
