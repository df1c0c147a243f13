"""What a request carries besides its account: its end user, and the way up for events and questions.

It is the counterpart of client/request/ and client/define/request/.
"""
