/**
 * Verifies Muniment's evidence offline, as {@code docs/reference/data-format.md} specifies it.
 * Start with {@link muniment.verifier.ReceiptVerifier}. Comments that name a row refer to the table
 * in that page's section "Verification".
 */
package muniment.verifier;
