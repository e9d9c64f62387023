package muniment.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import muniment.client.records.AccessExecuted;
import muniment.verifier.Flag;
import muniment.verifier.Verdict;

/**
 * The ledger does not allow the access or the licence's use, so there is no {@link Permit}. At most
 * the attempt was written, as a refused access or as a licence that was only checked.
 */
public final class DeniedException extends MunimentException {
  private static final long serialVersionUID = 1;

  private final long flags;
  private final boolean isPurposeMissing;

  // These are null if absent, because an Optional cannot be serialised.
  private final LicenceStatus licenceStatus;
  private final Long unconfirmed;
  private Long attempt;

  DeniedException(CheckedAccess checked, OptionalLong unconfirmed) {
    super("the access is denied: " + explain(checked, unconfirmed), null);
    this.flags = checked.verdict().bits();
    this.isPurposeMissing = checked.isPurposeMissing();
    this.licenceStatus = null;
    this.unconfirmed = unconfirmed.isPresent() ? unconfirmed.getAsLong() : null;
  }

  DeniedException(LicenceCheck checked) {
    super(
        "the licence's use is denied: its status is " + checked.status() + "; " + checked.verdict(),
        null);
    this.flags = checked.verdict().bits();
    this.isPurposeMissing = false;
    this.licenceStatus = checked.status();
    this.unconfirmed = null;
  }

  private static String explain(CheckedAccess checked, OptionalLong unconfirmed) {
    List<String> reasons = new ArrayList<>();
    long flags = checked.verdict().bits();

    boolean namesNoItems =
        checked.record().body() instanceof AccessExecuted access && access.items().isEmpty();
    if (namesNoItems && checked.verdict().has(Flag.A06)) {
      reasons.add("A06 (the grant limits items, but the access names none)");
      flags &= ~Flag.A06.mask();
    }
    if (flags != 0) {
      reasons.add(new Verdict(flags).toString());
    }
    if (checked.isPurposeMissing()) {
      reasons.add("the grant limits purposes, but the access states none");
    }
    unconfirmed.ifPresent(
        leaf -> reasons.add("if the provider passes on another party's data, cite leaf " + leaf));
    return String.join("; ", reasons);
  }

  void setAttempt(long leaf) {
    attempt = leaf;
  }

  /** Returns the check's flags. A missing purpose and an unknown licence raise none. */
  public Verdict verdict() {
    return new Verdict(flags);
  }

  /** Returns whether the grant limits purposes, but the access states none. */
  public boolean isPurposeMissing() {
    return isPurposeMissing;
  }

  /** Returns the licence's status. It is empty for an access. */
  public Optional<LicenceStatus> licenceStatus() {
    return Optional.ofNullable(licenceStatus);
  }

  /** Returns whether the licence needs its holder's consent, but the use has no consent digest. */
  public boolean isConsentMissing() {
    return verdict().has(Flag.L02);
  }

  /** Returns the leaf of a closer grant, as {@link FoundAuthorisation#unconfirmed} does. */
  public OptionalLong unconfirmed() {
    return unconfirmed == null ? OptionalLong.empty() : OptionalLong.of(unconfirmed);
  }

  /**
   * Returns the leaf of the recorded attempt, which is not proven. It is empty if consent is
   * missing, or if the write failed. That error is then among the {@link #getSuppressed suppressed}
   * ones.
   */
  public OptionalLong attempt() {
    return attempt == null ? OptionalLong.empty() : OptionalLong.of(attempt);
  }
}
