# The fast path of an operation's SQL session and its transactions. Part of channels.pyx. The subclasses in
# ycsbpy/databases/sql/sessions.py handle the uncommon cases.


cdef class SqlSender:
    cdef readonly object session_factory
    cdef public TransactionErrorState txn_error_state
    cdef public NativeSqlConnection _channel
    cdef public object _connect_task  # the task that makes a connection
    cdef public bint _has_committed
    cdef readonly bint _is_connection_released
    cdef dict known  # parsed statements by text, shared by all sessions
    cdef int64_t timeout_ns
    cdef list transactions

    def __init__(self, session_factory):
        self.session_factory = session_factory
        self.known = session_factory.known
        self.timeout_ns = <int64_t> (<double> session_factory.call_timeout_s * 1e9)

    def sql(self, text, values=()):
        self.ensure_transaction_begun()
        return self.send(self.get_parsed_statement(text), values)

    def submit(self, SqlStatement statement not None, values):
        self.ensure_transaction_begun()
        return self.send(statement, values)

    def begin(self, *, bint pessimistic=False, isolation="", bint is_bulk_load=False, is_expected=None):
        cdef SqlTransactionBase transaction, earlier
        if is_expected is not None:
            transaction = self.session_factory.recoverable_transaction_class(self, isolation, is_expected)
        else:
            transaction = (
                self.session_factory.batch_transaction_class if is_bulk_load else self._transaction_class
            )(self, isolation)
        transaction.is_pessimistic = pessimistic
        if self.transactions is None:
            self.transactions = [transaction]
        else:
            self.transactions = [earlier for earlier in self.transactions if not earlier.has_ended] + [transaction]
        return transaction

    def raise_if_transaction_open(self):
        if self._channel is not None and self._channel.codec.get().reply.is_in_transaction:
            self._raise_uncommitted_txn_error()

    def release(self):
        cdef SqlTransactionBase transaction
        transactions, self.transactions = self.transactions, None
        if transactions is not None:
            for transaction in transactions:
                if not transaction._is_connection_released:
                    transaction.release()
        self.return_connection_to_pool()

    def _detach_connection(self):
        return self.detach_connection()

    cdef ensure_transaction_begun(self):
        """Do nothing. Transactions override this hook to send BEGIN before their first statement."""

    @cython.final
    cdef return_connection_to_pool(self):
        self._is_connection_released = True
        if self._connect_task is not None:
            self._stop_connecting()
        channel = self.detach_connection()
        if channel is not None:
            self.session_factory.pool.give_back(channel)

    @cython.final
    cdef NativeSqlConnection detach_connection(self):
        cdef NativeSqlConnection channel = self._channel
        if channel is None:
            return None
        self._channel = None
        cdef bint is_reusable = channel.is_reusable()
        if not is_reusable:  # its statement fails now, and may have written
            self.session_factory.pool.discard(channel, is_lost=not channel.is_open)
        self._has_committed |= channel.has_committed
        channel.has_committed = False
        return channel if is_reusable else None

    @cython.final
    cdef SqlStatement get_parsed_statement(self, text):
        statement = self.known.get(text)
        return self.session_factory.parse_and_cache_statement(text) if statement is None else statement

    @cython.final
    cdef SqlRequest send(self, SqlStatement statement, values):
        cdef SqlRequest request = statement.build_request(tuple(values), self.timeout_ns, self.txn_error_state)
        if self._channel is None and self._connect_task is None and not self._is_connection_released:
            self._channel = self.session_factory.pool.take_idle()
        if self._channel is None:
            self._connect_for(request)
        else:
            self._channel.submit(request)
        return request


cdef class SqlTransactionBase(SqlSender):
    cdef readonly SqlSender _owning_session
    cdef readonly object isolation
    cdef readonly bint is_pessimistic
    cdef public bint has_ended
    cdef public object _key_value_transaction
    cdef readonly bint _has_begun
    cdef readonly bint _has_implicitly_committed
    cdef bint has_statements  # whether the user has sent a statement

    def __init__(self, SqlSender outer not None, isolation):
        self.session_factory, self.known, self.timeout_ns = outer.session_factory, outer.known, outer.timeout_ns
        self.txn_error_state = TransactionErrorState.__new__(TransactionErrorState)
        self._owning_session = outer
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
            return self._commit_empty_or_key_value_txn()
        self.has_ended = True
        text = "COMMIT" if isinstance(self.isolation, str) else self.isolation.end  # a TransactionTexts
        cdef SqlRequest request = self.send(self.get_parsed_statement(text), ())
        request.commits = self
        return request

    def release(self):
        cdef SqlSender outer = self._owning_session
        self.has_ended = True
        if outer._channel is None and outer._connect_task is None and not outer._is_connection_released:
            outer._channel = self.detach_connection()
        self.return_connection_to_pool()
        outer._has_committed |= self._has_committed

    def _send_transaction_control(self, text):
        return self.send(self.get_parsed_statement(text), ())

    def _ensure_transaction_begun(self):
        self.ensure_transaction_begun()

    cdef ensure_transaction_begun(self):
        if self._has_begun and not self.has_ended:
            return
        is_usual = not self.has_ended and self._key_value_transaction is None and not self.isolation
        texts = ("BEGIN",) if is_usual else self._sql_to_begin_transaction()
        self._has_begun = True
        if self._owning_session._channel is not None and self._owning_session._channel.is_reusable():
            self._channel = self._owning_session.detach_connection()
        for text in texts:
            # nobody waits for it; if it fails, so do the statements after it
            self.send(self.get_parsed_statement(text), ())
