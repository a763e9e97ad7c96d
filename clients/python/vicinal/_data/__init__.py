"""Conversions between Python values and the columns of messages."""
