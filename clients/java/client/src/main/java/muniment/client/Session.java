package muniment.client;

import java.util.concurrent.Executor;
import muniment.verifier.TrustFile;

/** The parts of a client, which its views with other deadlines share. */
record Session(
    TrustFile trust,
    Cluster cluster,
    Pin pin,
    Reads reads,
    Receipts receipts,
    Writes writes,
    Executor executor) {}
