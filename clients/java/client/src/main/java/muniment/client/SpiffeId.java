package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The one URI in a certificate: {@code spiffe://<trust domain>/<role>/<name>}. */
record SpiffeId(String trustDomain, String role) {
  private static final int URI_NAME = 6;
  private static final String SEGMENT = "((?!\\.\\.?(?:/|$))[A-Za-z0-9._-]{1,255})";
  private static final Pattern FORM =
      Pattern.compile("spiffe://" + SEGMENT + "/" + SEGMENT + "/" + SEGMENT);

  static SpiffeId of(X509Certificate certificate) throws CertificateException {
    Collection<List<?>> names =
        Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.of());
    List<String> uris =
        names.stream()
            .filter(name -> name.get(0).equals(URI_NAME))
            .map(name -> (String) name.get(1))
            .collect(toUnmodifiableList());
    if (uris.size() != 1) {
      throw new CertificateException(
          "the certificate has " + uris.size() + " URI names, but needs one");
    }
    return parse(uris.get(0));
  }

  static SpiffeId parse(String uri) throws CertificateException {
    Matcher parts = FORM.matcher(uri);
    if (!parts.matches()) {
      throw new CertificateException(
          "the URI " + uri + " is not spiffe://<trust domain>/<role>/<name>");
    }
    return new SpiffeId(parts.group(1), parts.group(2));
  }
}
