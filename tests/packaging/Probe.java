package example;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import muniment.client.LedgerClient;
import muniment.client.MunimentClient;
import muniment.client.Query;
import muniment.client.Question;
import muniment.client.RecordWriter;
import muniment.client.RefusedException;
import muniment.client.Watch;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.Body;
import muniment.client.records.CatalogueWithdrawn;
import muniment.client.records.DataItem;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;
import muniment.spring.TransactionalOutbox;
import muniment.verifier.AnswerFile;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Added to the Spring Boot example, it uses the parts of the library that the example does not. */
@RestController
class Probe implements ApplicationRunner, ClientInterceptor {
  private final AtomicInteger calls = new AtomicInteger();

  @Value("${muniment.contexts}")
  private String contexts;

  @Autowired private LedgerClient ledger;
  @Autowired private TransactionalOutbox outbox;
  @Autowired private TransactionTemplate transactions;

  /** Returns before the writes are done. */
  @PostMapping("/queue/{count}")
  void queue(@PathVariable("count") int count) {
    for (int i = 0; i < count; i++) {
      ledger.submitAsync(access("queued-" + i));
    }
  }

  @Override
  public <Q, A> ClientCall<Q, A> interceptCall(
      MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
    calls.incrementAndGet();
    return next.newCall(method, options);
  }

  @Override
  public void run(ApplicationArguments arguments) throws Exception {
    if (arguments.getNonOptionArgs().isEmpty()) {
      return;
    }
    try (MunimentClient client =
        MunimentClient.builder()
            .context(Path.of(contexts), "hefei")
            .stateDirectory(Path.of("state"))
            .interceptors(this)
            .build()) {
      writeAndRead(client, arguments.getNonOptionArgs().get(0) + "-probe");
      refusal(client);
    }
    addToOutbox();
    check(calls.get() > 0, "the interceptor saw calls");
    check(new DataItem("a", "b", 1).equals(new DataItem("a", "b", 1)), "records are values");
    check(DataItem.class.isRecord(), "true records");
    check(Body.class.isSealed(), "sealed types");
    check(Serializable.class.isAssignableFrom(RefusedException.Violation.class), "serializable");
    System.out.println("probe passed");
  }

  private void addToOutbox() {
    transactions.executeWithoutResult(
        transaction -> {
          outbox.add(access("rolled-back"));
          transaction.setRollbackOnly();
        });
    try {
      outbox.add(access("no-transaction"));
      check(false, "the outbox needs a transaction");
    } catch (IllegalStateException expected) {
      transactions.executeWithoutResult(transaction -> outbox.add(access("committed")));
    }
  }

  private static LedgerRecord access(String exchange) {
    AccessExecuted access =
        AccessExecuted.builder()
            .side(Side.PROVIDER)
            .exchange(exchange)
            .provider("bureau:hefei")
            .consumer("bureau:wuhu")
            .dataSet("dataset:lawyers")
            .build();
    return LedgerRecord.builder(access).actor(Actor.ofSystem("system:probe")).build();
  }

  private static void writeAndRead(MunimentClient client, String dataSet) throws Exception {
    long leaf = new Catalogue(client).publish(dataSet);
    LedgerRecord withdrawal = LedgerRecord.of(new CatalogueWithdrawn(dataSet, "replaced"));
    try (RecordWriter writer = client.writer()) {
      check(writer.submit(withdrawal).join().receipt().isPresent(), "a stream has receipts");
    }
    try (Watch watch = client.watch(Query.all().fromLeaf(leaf))) {
      check(watch.stream().findFirst().orElseThrow().isProven(), "a watch has proofs");
    }
    Path answer = Path.of("probe.answer");
    client.query(Question.all().submitters(1)).save(answer);
    AtomicInteger leaves = new AtomicInteger();
    AnswerFile.verify(client.trustFile(), answer, each -> leaves.incrementAndGet());
    check(leaves.get() >= 2, "a saved answer has both records");
  }

  private static void refusal(MunimentClient client) throws IOException, ClassNotFoundException {
    try {
      client.submit(LedgerRecord.of(new CatalogueWithdrawn("no identifier", "replaced")));
      check(false, "an invalid record is refused");
    } catch (RefusedException refused) {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      new ObjectOutputStream(bytes).writeObject(refused);
      Object copy =
          new ObjectInputStream(new ByteArrayInputStream(bytes.toByteArray())).readObject();
      List<RefusedException.Violation> violations = ((RefusedException) copy).violations();
      check(
          !violations.isEmpty() && violations.equals(refused.violations()), "a refusal's details");
    }
  }

  private static void check(boolean holds, String what) {
    if (!holds) {
      throw new AssertionError(what);
    }
  }
}
