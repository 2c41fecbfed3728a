# The fast path of an operation's SQL session and its transactions. Part of channels.pyx. The subclasses in
# ycsbpy/databases/sql/sessions.py handle the uncommon cases.


cdef class SqlSender:
    cdef readonly object sessions
    cdef public TransactionGuard guard
    cdef public SqlChannel _channel
    cdef public object _connect_task  # the task that makes a connection
    cdef public bint _has_committed
    cdef readonly bint _is_released
    cdef dict known  # parsed statements by text, shared by all sessions
    cdef int64_t timeout_ns
    cdef list transactions

    def __init__(self, sessions):
        self.sessions = sessions
        self.known = sessions.known
        self.timeout_ns = <int64_t> (<double> sessions.call_timeout_s * 1e9)

    def sql(self, text, values=()):
        self.ensure_transaction_begun()
        return self.send(self.get_parsed_statement(text), values)

    def submit(self, SqlStatement statement not None, values):
        self.ensure_transaction_begun()
        return self.send(statement, values)

    def begin(self, *, bint pessimistic=False, isolation="", bint is_block=False, is_expected=None):
        cdef TransactionSender transaction, earlier
        if is_expected is not None:
            transaction = self.sessions.recoverable_transaction_class(self, isolation, is_expected)
        else:
            transaction = (
                (self.sessions.batch_transaction_class if is_block else self._transaction_class)(self, isolation)
            )
        transaction.is_pessimistic = pessimistic
        if self.transactions is None:
            self.transactions = [transaction]
        else:
            self.transactions = [earlier for earlier in self.transactions if not earlier.has_ended] + [transaction]
        return transaction

    def check_ended(self):
        if self._channel is not None and self._channel.codec.get().reply.is_in_transaction:
            self._refuse_open_transaction()

    def release(self):
        cdef TransactionSender transaction
        transactions, self.transactions = self.transactions, None
        if transactions is not None:
            for transaction in transactions:
                if not transaction._is_released:
                    transaction.release()
        self.give_back()

    def _detach_channel(self):
        return self.detach_channel()

    cdef ensure_transaction_begun(self):
        """Do nothing. Transactions override this hook to send BEGIN before their first statement."""

    @cython.final
    cdef give_back(self):
        self._is_released = True
        if self._connect_task is not None:
            self._stop_connecting()
        channel = self.detach_channel()
        if channel is not None:
            self.sessions.pool.give_back(channel)

    @cython.final
    cdef SqlChannel detach_channel(self):
        cdef SqlChannel channel = self._channel
        if channel is None:
            return None
        self._channel = None
        cdef bint is_reusable = channel.is_reusable()
        if not is_reusable:  # its statement fails now, and may have written
            self.sessions.pool.discard(channel, is_lost=not channel.is_open)
        self._has_committed |= channel.has_committed
        channel.has_committed = False
        return channel if is_reusable else None

    @cython.final
    cdef SqlStatement get_parsed_statement(self, text):
        statement = self.known.get(text)
        return self.sessions.statement(text) if statement is None else statement

    @cython.final
    cdef SqlRequest send(self, SqlStatement statement, values):
        cdef SqlRequest request = statement.request(tuple(values), self.timeout_ns, self.guard)
        if self._channel is None and self._connect_task is None and not self._is_released:
            self._channel = self.sessions.pool.take_idle()
        if self._channel is None:
            self._connect_for(request)
        else:
            self._channel.submit(request)
        return request


cdef class TransactionSender(SqlSender):
    cdef readonly SqlSender _outer_session
    cdef readonly object isolation
    cdef readonly bint is_pessimistic
    cdef public bint has_ended
    cdef public object _key_value_transaction
    cdef readonly bint _has_begun
    cdef readonly bint _has_implicitly_committed
    cdef bint has_statements  # whether the user has sent a statement

    def __init__(self, SqlSender outer not None, isolation):
        self.sessions, self.known, self.timeout_ns = outer.sessions, outer.known, outer.timeout_ns
        self.guard = TransactionGuard.__new__(TransactionGuard)
        self._outer_session = outer
        self.isolation = isolation

    def sql(self, text, values=()):
        self.ensure_transaction_begun()
        cdef SqlStatement statement = self.get_parsed_statement(text)
        request = self.send(statement, values)
        self._has_implicitly_committed |= statement.restarts_transaction and self.has_statements
        self.has_statements = True
        return request

    def commit(self):
        if self.has_ended or not self._has_begun:
            return self._commit_without_statements()
        self.has_ended = True
        cdef SqlRequest request = self.send(self.get_parsed_statement("COMMIT"), ())
        request.commits = self
        return request

    def release(self):
        cdef SqlSender outer = self._outer_session
        self.has_ended = True
        if outer._channel is None and outer._connect_task is None and not outer._is_released:
            outer._channel = self.detach_channel()
        self.give_back()
        outer._has_committed |= self._has_committed

    def _send_transaction_control(self, text):
        return self.send(self.get_parsed_statement(text), ())

    def _ensure_begun(self):
        self.ensure_transaction_begun()

    cdef ensure_transaction_begun(self):
        if self._has_begun and not self.has_ended:
            return
        is_usual = not self.has_ended and self._key_value_transaction is None and not self.isolation
        texts = ("BEGIN",) if is_usual else self._sql_to_begin_transaction()
        self._has_begun = True
        if self._outer_session._channel is not None and self._outer_session._channel.is_reusable():
            self._channel = self._outer_session.detach_channel()
        for text in texts:
            # nobody waits for it; if it fails, so do the statements after it
            self.send(self.get_parsed_statement(text), ())
