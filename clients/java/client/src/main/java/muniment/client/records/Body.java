package muniment.client.records;

import com.google.protobuf.Message;

/**
 * What a record says happened. Common kinds have their own type; all others are a {@link
 * GeneratedBody}.
 */
public sealed interface Body
    permits CataloguePublished,
        CatalogueWithdrawn,
        AuthorisationGranted,
        AuthorisationSuspended,
        AuthorisationResumed,
        AuthorisationRevoked,
        AccessExecuted,
        DataDelivered,
        DeliveryAcknowledged,
        LicenceIssued,
        LicenceUsed,
        LicenceRevoked,
        GeneratedBody {
  /** Returns the body as its generated message. */
  Message toMessage();
}
