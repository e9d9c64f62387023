package muniment.verifier;

/** The key name and key id by which a signature line names its key. */
record Signer(String name, int keyId) implements Comparable<Signer> {
  @Override
  public int compareTo(Signer other) {
    int byName = name.compareTo(other.name);
    return byName != 0 ? byName : Integer.compareUnsigned(keyId, other.keyId);
  }
}
