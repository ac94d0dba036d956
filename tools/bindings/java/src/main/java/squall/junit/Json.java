package squall.junit;

import com.fasterxml.jackson.jr.ob.JSON;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** A JSON value from Squall. A missing key or a wrong type throws, so that a typo never reads as 0. */
public final class Json {
  private static final JSON CODEC = JSON.std.with(JSON.Feature.WRITE_NULL_PROPERTIES);

  private final Object value;

  private Json(Object value) {
    this.value = value;
  }

  static Json parse(String text) throws IOException {
    return new Json(CODEC.anyFrom(text));
  }

  static String write(Object value) {
    try {
      return CODEC.asString(value);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  public boolean has(String key) {
    return as(Map.class).containsKey(key);
  }

  public Json get(String key) {
    Map<?, ?> object = as(Map.class);
    if (!has(key)) throw new IllegalArgumentException("no key \"" + key + "\"; the keys are " + object.keySet());
    return new Json(object.get(key));
  }

  /** Follows keys and indexes, as in {@code /partitions/0/leader}. */
  public Json at(String path) {
    Json found = this;
    for (String step : path.split("/")) {
      if (step.isEmpty()) continue;
      found = found.value instanceof List<?> list ? new Json(list.get(Integer.parseInt(step))) : found.get(step);
    }
    return found;
  }

  public List<Json> asList() {
    List<?> list = as(List.class);
    return list.stream().map(Json::new).toList();
  }

  public String asText() {
    return as(String.class);
  }

  public int asInt() {
    return Math.toIntExact(asLong());
  }

  public long asLong() {
    return as(Number.class).longValue();
  }

  public double asDouble() {
    return as(Number.class).doubleValue();
  }

  public boolean asBoolean() {
    return as(Boolean.class);
  }

  public boolean isNull() {
    return value == null;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Json json && Objects.equals(value, json.value);
  }

  @Override
  public int hashCode() {
    return Objects.hashCode(value);
  }

  /** The value as JSON text. */
  @Override
  public String toString() {
    return write(value);
  }

  private <T> T as(Class<T> type) {
    if (!type.isInstance(value)) throw new IllegalStateException("expected a " + type.getSimpleName() + ", found " + this);
    return type.cast(value);
  }
}
