"""Both sides of `form_coalition`."""
