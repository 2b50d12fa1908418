-- A queue for Microsoft.Orleans.Streaming.AdoNet on PostgreSQL, whose package contains no script. This one fulfils the provider's contract
-- (query keys, parameters and result columns) only as far as streams.sh needs: it has no expiry and no dead letters.
-- It needs the table OrleansQuery of infra/postgres/02-orleans.sql.

CREATE TABLE public.BenchQueue (
    ServiceId text NOT NULL,
    ProviderId text NOT NULL,
    QueueId text NOT NULL,
    MessageId bigint GENERATED ALWAYS AS IDENTITY,
    Dequeued int NOT NULL DEFAULT 0,
    VisibleOn timestamptz NOT NULL DEFAULT '-infinity',
    Payload bytea NOT NULL,
    PRIMARY KEY (ServiceId, ProviderId, QueueId, MessageId));

INSERT INTO OrleansQuery (QueryKey, QueryText) VALUES
('QueueStreamMessageKey', $$
    INSERT INTO BenchQueue (ServiceId, ProviderId, QueueId, Payload) VALUES (@ServiceId, @ProviderId, @QueueId, @Payload)
    RETURNING ServiceId, ProviderId, QueueId, MessageId $$),
('GetStreamMessagesKey', $$
    WITH taken AS (
        UPDATE BenchQueue SET Dequeued = Dequeued + 1, VisibleOn = now() + make_interval(secs => @VisibilityTimeout)
        WHERE ctid = ANY (ARRAY(
            SELECT ctid FROM BenchQueue
            WHERE (ServiceId, ProviderId, QueueId) = (@ServiceId, @ProviderId, @QueueId) AND VisibleOn <= now()
            ORDER BY MessageId LIMIT @MaxCount))
        RETURNING *)
    SELECT *, now() + interval '1 day' AS ExpiresOn, now() AS CreatedOn, now() AS ModifiedOn FROM taken ORDER BY MessageId $$),
-- Items has the form id:attempt|id:attempt. An agent that stops returns its messages with negative attempts. These are deleted too,
-- because their turn is over.
('ConfirmStreamMessagesKey', $$
    DELETE FROM BenchQueue
    WHERE (ServiceId, ProviderId, QueueId) = (@ServiceId, @ProviderId, @QueueId)
      AND MessageId = ANY (string_to_array(regexp_replace(@Items, ':[^|]*', '', 'g'), '|')::bigint[])
    RETURNING ServiceId, ProviderId, QueueId, MessageId $$),
('FailStreamMessageKey', 'SELECT'),
('EvictStreamMessagesKey', 'SELECT'),
('EvictStreamDeadLettersKey', 'SELECT');
