# Scenario files as input: values, limits, properties files and overrides.
