package muniment.verifier;

/**
 * The flags that the rules judged in a record, whether or not they raised them.
 *
 * @param flags the flags whose absence from the verdict means that the rules found nothing
 * @param ifStated for a withheld record, the flags that were judged or not depending on what it
 *     states; otherwise none
 */
public record Judged(Verdict flags, Verdict ifStated) {}
