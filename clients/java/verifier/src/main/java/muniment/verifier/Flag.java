package muniment.verifier;

/** A rule that a record broke. The constant's name is the flag's code. */
public enum Flag {
  // Generated from xtask/flags.txt.
  /** No authorisation cited. */
  A01(0, "no authorisation cited"),
  /** The authorisation cited is unknown. */
  A02(1, "the authorisation cited is unknown"),
  /** The authorisation was not in force when the access occurred. */
  A03(2, "the authorisation was not in force when the access occurred"),
  /** The authorisation was recorded after the access. */
  A04(3, "the authorisation was recorded after the access"),
  /** The data set is not covered. */
  A05(4, "the data set is not covered"),
  /** An item is not covered. */
  A06(5, "an item is not covered"),
  /** The recipient is not covered. */
  A07(6, "the recipient is not covered"),
  /** The purpose is not covered. */
  A08(7, "the purpose is not covered"),
  /** The quota is exceeded. */
  A09(8, "the quota is exceeded"),
  /** The data set is withdrawn or not shared. */
  A10(9, "the data set is withdrawn or not shared"),
  /** Onward transfer without consent. */
  A11(10, "onward transfer without consent"),
  /** The certificate was not bound, expired or revoked. */
  C01(11, "the certificate was not bound, expired or revoked"),
  /** One certificate from many terminals. */
  C02(12, "one certificate from many terminals"),
  /** Reported late. */
  T01(13, "reported late"),
  /** Dated in the future. */
  T02(14, "dated in the future"),
  /** The clock went back in its stream. */
  T03(15, "the clock went back in its stream"),
  /** Gap in the stream's sequence. */
  S01(16, "gap in the stream's sequence"),
  /** Sequence reused with other content. */
  S02(17, "sequence reused with other content"),
  /** Exchange id reused with other content on one side. */
  S03(18, "exchange id reused with other content on one side"),
  /** Request id reused with other content. */
  I01(19, "request id reused with other content"),
  /** Licence used while suspended, revoked or expired. */
  L01(20, "licence used while suspended, revoked or expired"),
  /** Licence used without the consent that it requires. */
  L02(21, "licence used without the consent that it requires"),
  /** Hidden or deferred visibility without the entitlement. */
  V01(22, "hidden or deferred visibility without the entitlement"),
  /** One side of an exchange reported again, with the same content. */
  S04(23, "one side of an exchange reported again, with the same content"),
  /** A rule failed: the record was appended without effects. */
  X01(63, "a rule failed: the record was appended without effects");
  // End of the generated lines.

  private final int bit;
  private final String meaning;

  Flag(int bit, String meaning) {
    this.bit = bit;
    this.meaning = meaning;
  }

  /** Returns the flag's mask in {@link Verdict#bits()}. */
  public long mask() {
    return 1L << bit;
  }

  /** Returns what the flag means, in English. */
  public String meaning() {
    return meaning;
  }
}
