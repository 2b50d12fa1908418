-- A table for Orleans' ADO.NET reminders, because their package contains no SQL. It serves one application, and calls no functions.
-- Run it after infra/postgres/02-orleans.sql.
CREATE TABLE reminder (
    GrainId text, ReminderName text, StartTime timestamptz NOT NULL, Period bigint NOT NULL, GrainHash integer NOT NULL,
    Version integer NOT NULL, PRIMARY KEY (GrainId, ReminderName));

INSERT INTO OrleansQuery (QueryKey, QueryText) VALUES
('UpsertReminderRowKey', '
    INSERT INTO reminder VALUES (@GrainId, @ReminderName, @StartTime, @Period, @GrainHash, 0)
    ON CONFLICT (GrainId, ReminderName)
    DO UPDATE SET StartTime = excluded.StartTime, Period = excluded.Period, Version = reminder.Version + 1 RETURNING Version'),
('ReadReminderRowsKey', 'SELECT * FROM reminder WHERE GrainId = @GrainId'),
('ReadReminderRowKey', 'SELECT * FROM reminder WHERE GrainId = @GrainId AND ReminderName = @ReminderName'),
('ReadRangeRows1Key', 'SELECT * FROM reminder WHERE GrainHash > @BeginHash AND GrainHash <= @EndHash'),
('ReadRangeRows2Key', 'SELECT * FROM reminder WHERE GrainHash > @BeginHash OR GrainHash <= @EndHash'),
('DeleteReminderRowKey', '
    WITH deleted AS (DELETE FROM reminder WHERE (GrainId, ReminderName, Version) = (@GrainId, @ReminderName, @Version) RETURNING 1)
    SELECT count(*) > 0 FROM deleted'),
('DeleteReminderRowsKey', 'DELETE FROM reminder');
