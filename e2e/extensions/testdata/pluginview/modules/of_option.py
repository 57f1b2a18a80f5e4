"""A module that plugins look for. No task runs it."""
