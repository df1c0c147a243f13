"""Messages, errors and wire forms. These modules do no I/O."""
