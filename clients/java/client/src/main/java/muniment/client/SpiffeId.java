package muniment.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toUnmodifiableList;

import java.net.URLDecoder;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The one URI in a certificate: {@code spiffe://<trust domain>/<role>/<name>}. A department's
 * continues with {@code /acts-for/<entry>/...}, whose entries the nodes judge.
 *
 * @param scope the party names and prefixes of a department, or none for the whole bureau
 */
record SpiffeId(String trustDomain, String role, List<String> scope) {
  private static final int URI_NAME = 6;
  private static final String SEGMENT = "((?!\\.\\.?(?:/|$))[A-Za-z0-9._-]{1,255})";
  private static final String SCOPE = "(?:/acts-for/((?:[A-Za-z0-9./-]|_[0-9A-F]{2})++))?";
  private static final Pattern FORM =
      Pattern.compile("spiffe://" + SEGMENT + "/" + SEGMENT + "/" + SEGMENT + SCOPE);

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

    String role = parts.group(2);
    List<String> scope = parts.group(4) == null ? List.of() : entries(parts.group(4));
    if (role.equals("node") && !scope.isEmpty()) {
      throw new CertificateException("the URI " + uri + " has a scope, which a node cannot have");
    }
    return new SpiffeId(parts.group(1), role, scope);
  }

  private static List<String> entries(String segments) {
    return Arrays.stream(segments.split("/", -1))
        .map(segment -> URLDecoder.decode(segment.replace('_', '%'), UTF_8))
        .toList();
  }
}
