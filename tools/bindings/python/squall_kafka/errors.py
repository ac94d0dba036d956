"""The package's exceptions."""


class SquallError(RuntimeError):
    """A server did not start, or rejected a request."""


class RunFailed(AssertionError):
    """A simulated run failed or was inconclusive. The first line of the message is the cause."""
