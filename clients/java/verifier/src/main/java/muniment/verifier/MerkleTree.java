package muniment.verifier;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import org.bouncycastle.crypto.digests.Blake3Digest;
import org.bouncycastle.crypto.params.Blake3Parameters;

/** Hashes and proofs of one kind of tree, in the shape of RFC 9162. */
final class MerkleTree {
  static final long SIZE_MAX = 1L << 62;
  static final int PATH_MAX = 62;

  private static final MerkleTree[] LEDGER = ofEachSuite(0x00, "muniment v1");
  private static final MerkleTree[] ADMISSION = ofEachSuite(0x40, "muniment v1 admission");

  private final Suite suite;
  // A domain is a key in BLAKE3, and a prefix in the other suites.
  private final byte[] leafDomain;
  private final byte[] nodeDomain;

  private MerkleTree(Suite suite, int prefix, String context) {
    this.suite = suite;
    leafDomain = suite == Suite.BLAKE3 ? deriveKey(context + " leaf") : new byte[] {(byte) prefix};
    nodeDomain =
        suite == Suite.BLAKE3 ? deriveKey(context + " node") : new byte[] {(byte) (prefix + 1)};
  }

  static MerkleTree ledger(Suite suite) {
    return LEDGER[suite.ordinal()];
  }

  static MerkleTree admission(Suite suite) {
    return ADMISSION[suite.ordinal()];
  }

  ByteString leafHash(ByteString input) {
    return hash(leafDomain, input);
  }

  /** Returns the root over these leaf inputs. */
  ByteString root(List<ByteString> inputs) {
    if (inputs.isEmpty()) {
      return suite == Suite.BLAKE3 ? hash(nodeDomain) : suite.hash(ByteString.EMPTY);
    }
    if (inputs.size() == 1) {
      return leafHash(inputs.get(0));
    }
    int middle = (int) split(0, inputs.size());
    return hash(
        nodeDomain, root(inputs.subList(0, middle)), root(inputs.subList(middle, inputs.size())));
  }

  /** Returns whether the path leads from the leaf hash to the root. */
  boolean includes(
      long size, ByteString root, long index, ByteString leafHash, List<ByteString> path) {
    if (index < 0 || index >= size) {
      return false;
    }
    Iterator<ByteString> siblings = path.iterator();
    ByteString hash = leafHash;
    for (long node = index, last = size - 1; last > 0; node /= 2, last /= 2) {
      if (node % 2 == 1) {
        hash = hash(nodeDomain, next(siblings), hash);
      } else if (node < last) {
        hash = hash(nodeDomain, hash, next(siblings));
      }
    }
    return !siblings.hasNext() && hash.equals(root);
  }

  /**
   * Returns whether the multiproof leads from the leaf hashes at these ascending indexes to the
   * root.
   */
  boolean includesAll(
      long size,
      ByteString root,
      List<Long> indexes,
      List<ByteString> leafHashes,
      List<ByteString> proof) {
    Deque<Long> wanted = new ArrayDeque<>(indexes);
    Iterator<ByteString> hashes = proof.iterator();
    ByteString found = subtree(0, size, wanted, leafHashes.iterator(), hashes);
    return wanted.isEmpty() && !hashes.hasNext() && found.equals(root);
  }

  private ByteString subtree(
      long from,
      long to,
      Deque<Long> wanted,
      Iterator<ByteString> leafHashes,
      Iterator<ByteString> proof) {
    if (wanted.isEmpty() || wanted.peek() < from || wanted.peek() >= to) {
      return next(proof);
    }
    if (to - from == 1) {
      wanted.remove();
      return leafHashes.next();
    }
    long middle = split(from, to);
    ByteString left = subtree(from, middle, wanted, leafHashes, proof);
    return hash(nodeDomain, left, subtree(middle, to, wanted, leafHashes, proof));
  }

  /** Returns whether the newer tree begins with the older one (RFC 9162, 2.1.4.2). */
  boolean isPrefix(
      long oldSize, ByteString oldRoot, long size, ByteString root, List<ByteString> path) {
    if (oldSize == 0 || oldSize >= size) {
      return path.isEmpty()
          && oldSize <= size
          && (oldSize < size || oldRoot.equals(root))
          && (oldSize > 0 || oldRoot.equals(root(List.of())));
    }
    // Start at the largest complete subtree that ends with the older tree's last leaf.
    int level = Long.numberOfTrailingZeros(oldSize);
    long node = (oldSize - 1) >> level;
    Iterator<ByteString> siblings = path.iterator();
    ByteString older = node == 0 ? oldRoot : next(siblings);
    ByteString newer = older;
    for (long last = (size - 1) >> level; last > 0; node /= 2, last /= 2) {
      if (node % 2 == 1) {
        ByteString left = next(siblings);
        older = hash(nodeDomain, left, older);
        newer = hash(nodeDomain, left, newer);
      } else if (node < last) {
        newer = hash(nodeDomain, newer, next(siblings));
      }
    }
    return !siblings.hasNext() && older.equals(oldRoot) && newer.equals(root);
  }

  /**
   * Returns a proof's next hash. A missing or malformed one becomes empty, and then no root
   * matches.
   */
  private static ByteString next(Iterator<ByteString> proof) {
    ByteString hash = proof.hasNext() ? proof.next() : ByteString.EMPTY;
    return hash.size() == Suite.HASH_BYTES ? hash : ByteString.EMPTY;
  }

  private static long split(long from, long to) {
    return from + Long.highestOneBit(to - from - 1);
  }

  private ByteString hash(byte[] domain, ByteString... parts) {
    for (ByteString part : parts) {
      if (part.isEmpty()) {
        return ByteString.EMPTY;
      }
    }
    if (suite != Suite.BLAKE3) {
      return suite.hash(ByteString.copyFrom(domain), parts);
    }
    Blake3Digest digest = new Blake3Digest();
    digest.init(Blake3Parameters.key(domain));
    return Suite.finish(digest, parts);
  }

  private static byte[] deriveKey(String context) {
    Blake3Digest digest = new Blake3Digest();
    digest.init(Blake3Parameters.context(context.getBytes(US_ASCII)));
    return Suite.finish(digest).toByteArray();
  }

  private static MerkleTree[] ofEachSuite(int prefix, String context) {
    return Arrays.stream(Suite.values())
        .map(suite -> new MerkleTree(suite, prefix, context))
        .toArray(MerkleTree[]::new);
  }
}
