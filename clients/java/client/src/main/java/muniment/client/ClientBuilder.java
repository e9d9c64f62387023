package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import io.grpc.ClientInterceptor;
import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.TrustFile;

/**
 * Configures a {@link MunimentClient}. Load a context, or set the endpoints, the identity, the
 * authorities, the trust file and the bureau. A later setting replaces an earlier one.
 */
public final class ClientBuilder {
  private static final int ASYNC_THREADS = 64;

  private List<String> endpoints = List.of();
  private Supplier<Identity> identity;
  private final Map<String, Supplier<List<X509Certificate>>> authorities = new HashMap<>();
  private Supplier<TrustFile> trust;
  private boolean shortReceipts;
  private int bureau;
  private Path stateDirectory;
  private String trustedMember;
  private Supplier<Pem> admissionKey;
  private Supplier<byte[]> streamKey = () -> null;
  private Duration deadline = Duration.ofSeconds(30);
  private Duration closeTimeout = Duration.ofSeconds(20);
  private Executor executor;
  private UnaryOperator<Runnable> taskDecorator = UnaryOperator.identity();
  private List<ClientInterceptor> interceptors = List.of();

  ClientBuilder() {}

  /**
   * Loads the context that the command line would use, by {@code MUNIMENT_CONFIG} and {@code
   * MUNIMENT_CONTEXT}.
   */
  public ClientBuilder context() {
    return load(null, null);
  }

  /** Loads a named context from the command line's contexts file. */
  public ClientBuilder context(String name) {
    return load(null, Objects.requireNonNull(name));
  }

  /** Loads a file's current context, or the one that {@code MUNIMENT_CONTEXT} names. */
  public ClientBuilder context(Path file) {
    return load(Objects.requireNonNull(file), null);
  }

  /** Loads a named context from a file. */
  public ClientBuilder context(Path file, String name) {
    return load(Objects.requireNonNull(file), Objects.requireNonNull(name));
  }

  /**
   * Sets the members' addresses, each {@code host:port}. The client dials no others. Each new
   * connection resolves the name again, and uses the first address that accepts it. The JVM caches
   * names: keep the security property {@code networkaddress.cache.ttl} short if members move.
   */
  public ClientBuilder endpoints(List<String> endpoints) {
    endpoints.forEach(ClientBuilder::checkEndpoint);
    this.endpoints = endpoints.stream().distinct().collect(toUnmodifiableList());
    return this;
  }

  /**
   * Sets the client's certificate chain and unencrypted key. Each new connection reads these PEM
   * files again.
   */
  public ClientBuilder identity(Path certificate, Path key) {
    identity = () -> Identity.read(certificate, key);
    return this;
  }

  /**
   * Takes the client's certificate chain and key from a key store. Each new connection reads the
   * entry again.
   */
  public ClientBuilder identity(KeyStore store, String alias, char[] password) {
    char[] copy = password == null ? null : password.clone();
    identity = () -> Identity.read(store, alias, copy);
    return this;
  }

  /**
   * Takes the client's certificate chain and unencrypted key from one PEM text. Each new connection
   * asks the supplier again. While it throws or returns something unusable, the last good identity
   * stays in use.
   */
  public ClientBuilder identityPem(Supplier<String> certificatesAndKey) {
    Objects.requireNonNull(certificatesAndKey);
    identity = () -> Identity.of(Pem.from("the text for identityPem", certificatesAndKey));
    return this;
  }

  /**
   * Trusts the CA in a PEM file for the nodes of one trust domain. Each new connection reads the
   * file again.
   */
  public ClientBuilder authority(String trustDomain, Path ca) {
    authorities.put(trustDomain, () -> Pem.read(ca).certificates());
    return this;
  }

  /**
   * Trusts the CA in a PEM text for the nodes of one trust domain. The supplier is asked as in
   * {@link #identityPem}.
   */
  public ClientBuilder authorityPem(String trustDomain, Supplier<String> ca) {
    Objects.requireNonNull(ca);
    String source = "the text for authorityPem of " + trustDomain;
    authorities.put(trustDomain, () -> Pem.from(source, ca).certificates());
    return this;
  }

  /** Trusts a certificate in a key store for the nodes of one trust domain. */
  public ClientBuilder authority(String trustDomain, KeyStore store, String alias) {
    authorities.put(trustDomain, () -> List.of(certificate(store, alias)));
    return this;
  }

  /** Sets the trust file, against which every proof is verified. */
  public ClientBuilder trustFile(Path file) {
    trust = () -> readTrust(file);
    return this;
  }

  /** Sets a trust file that is already parsed. */
  public ClientBuilder trustFile(TrustFile parsed) {
    Objects.requireNonNull(parsed);
    trust = () -> parsed;
    return this;
  }

  /**
   * Requests receipts without the handovers up to the trust file's last epoch. That file and later
   * ones verify them, but an earlier one does not. The default is false.
   */
  public ClientBuilder shortReceipts(boolean areShort) {
    shortReceipts = areShort;
    return this;
  }

  /** Sets the number of the bureau that submits. Only writes need it. */
  public ClientBuilder bureau(int number) {
    if (number < 1) {
      throw new IllegalArgumentException("bureau numbers start at 1, not " + number);
    }
    bureau = number;
    return this;
  }

  /**
   * For a bureau without a member, if it has several endpoints: names the member that gives the
   * responses that have no proof, such as checks, by its trust domain.
   */
  public ClientBuilder trustedMember(String trustDomain) {
    trustedMember = Objects.requireNonNull(trustDomain);
    return this;
  }

  /**
   * Sets the directory for the last verified checkpoint, by which a later process detects a
   * rollback or fork. The default is {@code muniment} in {@code $XDG_STATE_HOME} or {@code
   * ~/.local/state}.
   */
  public ClientBuilder stateDirectory(Path directory) {
    stateDirectory = Objects.requireNonNull(directory);
    return this;
  }

  /**
   * Sets the key from {@code muniment key bind}, with which writes fail over to other bureaus'
   * members. The file is read again for each signature.
   */
  public ClientBuilder admissionKey(Path file) {
    Objects.requireNonNull(file);
    admissionKey = () -> Pem.read(file);
    return this;
  }

  /**
   * As {@link #admissionKey}, from a PEM text. The supplier is asked for each signature, so it must
   * be quick. While it throws or returns something unusable, the last good key stays in use.
   */
  public ClientBuilder admissionKeyPem(Supplier<String> key) {
    Objects.requireNonNull(key);
    admissionKey = () -> Pem.from("the text for admissionKeyPem", key);
    return this;
  }

  /** Sets the file with the secret of 32 bytes that records with a stream position need. */
  public ClientBuilder streamKey(Path file) {
    streamKey = () -> readStreamKey(file);
    return this;
  }

  /** Sets the secret of 32 bytes that records with a stream position need. */
  public ClientBuilder streamKey(byte[] key) {
    byte[] copy = checkStreamKey(key.clone(), "the stream key");
    streamKey = () -> copy;
    return this;
  }

  /**
   * Limits each call with its retries, and a stream's time without progress. The default is 30
   * seconds.
   */
  public ClientBuilder deadline(Duration deadline) {
    this.deadline = MunimentClient.checkDeadline(deadline);
    return this;
  }

  /**
   * Limits how long closing the client waits for accepted writes. The default is 20 seconds, which
   * is less than the 30 after which Kubernetes kills a process. Zero fails them at once.
   */
  public ClientBuilder closeTimeout(Duration timeout) {
    if (timeout.isNegative()) {
      throw new IllegalArgumentException("the close timeout must be 0 or more, not " + timeout);
    }
    closeTimeout = timeout;
    return this;
  }

  /**
   * Wraps each asynchronous call and each writer's thread. It is called on the caller's thread, so
   * it can carry thread-local state across, such as OpenTelemetry's span with {@code task ->
   * Context.current().wrap(task)}. The values of gRPC's own context are always carried, but not
   * its deadline or cancellation. A writer has the context in which it was opened.
   */
  public ClientBuilder taskDecorator(UnaryOperator<Runnable> decorator) {
    taskDecorator = Objects.requireNonNull(decorator);
    return this;
  }

  /**
   * Sets where asynchronous calls run. Each occupies a thread. The default has up to 64 daemon
   * threads. Stop your own executor only after you have closed the client.
   */
  public ClientBuilder executor(Executor executor) {
    this.executor = Objects.requireNonNull(executor);
    return this;
  }

  /**
   * Sets gRPC interceptors, for example for tracing or metrics. They see each try of each call, and
   * the probes of avoided members. As on a gRPC channel, the last one runs first. They may run on a
   * network thread, and must not block. Concurrent single writes share a {@code SubmitEach} call,
   * which has the context of the first of them.
   */
  public ClientBuilder interceptors(ClientInterceptor... interceptors) {
    this.interceptors = List.of(interceptors);
    return this;
  }

  /**
   * Reads the files and returns the client. It connects at the first call.
   *
   * @throws ConfigurationException if a setting is missing, a credential cannot be used, or the
   *     state directory cannot be written
   */
  public MunimentClient build() {
    requireSetting(!endpoints.isEmpty(), "endpoints");
    requireSetting(identity != null, "identity");
    requireSetting(!authorities.isEmpty(), "authority");
    requireSetting(trust != null, "trustFile");
    TrustFile trusted = trust.get();
    Supplier<Pem> keyText = admissionKey;
    Reloading<AdmissionKey> key =
        keyText == null ? null : new Reloading<>(() -> AdmissionKey.of(keyText.get()));
    Dialer dialer = new Dialer(identity, authorities, interceptors);
    Cluster cluster = new Cluster(endpoints, dialer, trusted, trustedMember);
    KnownEpochs epochs = new KnownEpochs(cluster, trusted);
    Path state = stateDirectory != null ? stateDirectory : Contexts.defaultState(System::getenv);
    Pin pin = new Pin(cluster, epochs, state);
    Reads reads = new Reads(cluster, epochs, pin, shortReceipts ? trusted.fileEpoch() : 0);
    Receipts receipts = new Receipts(cluster, reads, pin);
    Writes writes =
        new Writes(
            cluster,
            trusted,
            reads,
            receipts,
            pin,
            new Encoder(trusted, bureau, streamKey.get()),
            key);
    Executor async = executor != null ? executor : pool("muniment-async", ASYNC_THREADS);
    PendingWrites pending = new PendingWrites(cluster, closeTimeout);
    return new MunimentClient(
        new Session(
            epochs,
            cluster,
            pin,
            reads,
            receipts,
            writes,
            pending,
            new RememberedGrants(),
            new UnservedRecords(cluster, writes, pending),
            async,
            taskDecorator,
            bureau),
        deadline);
  }

  /** Returns the bureau's number, or 0 if it is not set. */
  int bureau() {
    return bureau;
  }

  private ClientBuilder load(Path file, String name) {
    new Contexts(file, name, System::getenv).applyTo(this);
    return this;
  }

  private static void requireSetting(boolean isSet, String name) {
    if (!isSet) {
      throw new ConfigurationException("the client has no " + name + ": set it, or load a context");
    }
  }

  private static void checkEndpoint(String endpoint) {
    try {
      URI uri = new URI("//" + endpoint).parseServerAuthority();
      if (endpoint.equals(uri.getHost() + ":" + uri.getPort())
          && uri.getPort() > 0
          && uri.getPort() <= 0xffff) {
        return;
      }
    } catch (URISyntaxException e) {
      throw new ConfigurationException("endpoint \"" + endpoint + "\" is not host:port", e);
    }
    throw new ConfigurationException("endpoint \"" + endpoint + "\" is not host:port");
  }

  private static X509Certificate certificate(KeyStore store, String alias) {
    try {
      if (store.getCertificate(alias) instanceof X509Certificate certificate) {
        return certificate;
      }
    } catch (GeneralSecurityException e) {
      throw new ConfigurationException("cannot read key store entry " + alias, e);
    }
    throw new ConfigurationException(
        "key store entry " + alias + " is missing, or is not a certificate");
  }

  private static TrustFile readTrust(Path file) {
    try {
      return TrustFile.read(file);
    } catch (IOException e) {
      throw new ConfigurationException("cannot read " + file, e);
    } catch (InvalidEvidenceException e) {
      throw new ConfigurationException(file, e.getMessage());
    }
  }

  private static byte[] readStreamKey(Path file) {
    try {
      return checkStreamKey(Files.readAllBytes(file), "the stream key " + file);
    } catch (IOException e) {
      throw new ConfigurationException("cannot read " + file, e);
    }
  }

  private static byte[] checkStreamKey(byte[] key, String what) {
    if (key.length != Encoder.STREAM_KEY_BYTES) {
      throw new ConfigurationException(
          what + " has " + key.length + " bytes, but must have exactly 32 raw bytes");
    }
    return key;
  }

  /** Returns a pool whose threads end when they are idle, so that it needs no shutdown. */
  private static Executor pool(String name, int threads) {
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(threads, threads, 5, TimeUnit.SECONDS, new LinkedBlockingQueue<>());
    pool.allowCoreThreadTimeOut(true);
    pool.setThreadFactory(task -> Threads.daemon(name, task));
    return pool;
  }
}
