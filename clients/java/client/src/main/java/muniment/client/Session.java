package muniment.client;

import java.util.concurrent.Executor;

/** The parts of a client, which its views with other deadlines share. */
record Session(
    KnownEpochs epochs,
    Cluster cluster,
    Pin pin,
    Reads reads,
    Receipts receipts,
    Writes writes,
    Executor executor,
    int bureau) {}
