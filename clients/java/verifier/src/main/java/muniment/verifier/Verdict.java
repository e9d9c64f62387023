package muniment.verifier;

import static java.util.stream.Collectors.toUnmodifiableList;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The flags that the rules raised for a record. A flagged record is in the ledger like any other.
 *
 * @param bits all flags, including those that this library does not know
 */
public record Verdict(long bits) {
  /** Returns whether no flag is raised, known or unknown. */
  public boolean isClean() {
    return bits == 0;
  }

  /** Returns whether this flag is raised. */
  public boolean has(Flag flag) {
    return (bits & flag.mask()) != 0;
  }

  /** Returns the raised flags that this library knows. */
  public List<Flag> flags() {
    return Arrays.stream(Flag.values()).filter(this::has).collect(toUnmodifiableList());
  }

  /** Returns each flag's code and meaning, or "no flags". */
  @Override
  public String toString() {
    List<String> parts = new ArrayList<>();
    long unknown = bits;
    for (Flag flag : flags()) {
      parts.add(flag + " (" + flag.meaning() + ")");
      unknown &= ~flag.mask();
    }
    if (unknown != 0) {
      parts.add("unknown flags 0x" + Long.toHexString(unknown));
    }
    return isClean() ? "no flags" : String.join(", ", parts);
  }
}
