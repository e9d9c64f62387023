package muniment.client.records;

import com.google.protobuf.Message;

/**
 * A body of any kind, given as its generated message.
 *
 * @param message one of the bodies of {@code muniment.v1.Record}, such as {@code
 *     RecordOuterClass.Annotated}
 */
public record GeneratedBody(Message message) implements Body {
  @Override
  public Message toMessage() {
    return message;
  }
}
