package muniment.client;

import muniment.v1.Check;

/**
 * Whether a licence is in force at some time. It says nothing about who holds the licence. Later
 * releases may add reasons why a licence is not valid.
 */
public enum LicenceStatus {
  /** The member gave a status that this library does not know. Do not rely on the licence. */
  CANNOT_TELL,
  /** The licence is in force. */
  VALID,
  /** The issuer has recorded no licence with exactly this number. */
  UNKNOWN,
  /** Its validity has not begun. */
  NOT_YET_VALID,
  /** Its validity has ended. */
  EXPIRED,
  /** Its issuer has suspended it. */
  SUSPENDED,
  /** Its issuer has revoked it. */
  REVOKED;

  static LicenceStatus from(Check.LicenceStatus status) {
    return switch (status) {
      case LICENCE_STATUS_VALID -> VALID;
      case LICENCE_STATUS_UNKNOWN -> UNKNOWN;
      case LICENCE_STATUS_NOT_YET_VALID -> NOT_YET_VALID;
      case LICENCE_STATUS_EXPIRED -> EXPIRED;
      case LICENCE_STATUS_SUSPENDED -> SUSPENDED;
      case LICENCE_STATUS_REVOKED -> REVOKED;
      default -> CANNOT_TELL;
    };
  }
}
