-- Tables with the names and columns of Orleans' own scripts, which its packages lack. The queries serve one writer.
CREATE TABLE OrleansQuery (QueryKey text PRIMARY KEY, QueryText text NOT NULL);
CREATE TABLE OrleansStorage (
    ServiceId text, GrainTypeString text, GrainIdN0 bigint, GrainIdN1 bigint, GrainIdExtensionString text, PayloadBinary bytea, Version int);
CREATE UNIQUE INDEX ON OrleansStorage (ServiceId, GrainTypeString, GrainIdN0, GrainIdN1, coalesce(GrainIdExtensionString, ''));
CREATE TABLE OrleansRemindersTable (GrainId text, ReminderName text, StartTime timestamptz, Period bigint, Version int);
INSERT INTO OrleansQuery VALUES
('ReadFromStorageKey', '
    SELECT PayloadBinary, Version FROM OrleansStorage
    WHERE (ServiceId, GrainTypeString, GrainIdN0, GrainIdN1, GrainIdExtensionString)
        IS NOT DISTINCT FROM (@ServiceId, @GrainTypeString, @GrainIdN0, @GrainIdN1, @GrainIdExtensionString::text)'),
('WriteToStorageKey', '
    INSERT INTO OrleansStorage VALUES (@ServiceId, @GrainTypeString, @GrainIdN0, @GrainIdN1, @GrainIdExtensionString, @PayloadBinary, 1)
    ON CONFLICT (ServiceId, GrainTypeString, GrainIdN0, GrainIdN1, coalesce(GrainIdExtensionString, ''''))
    DO UPDATE SET PayloadBinary = excluded.PayloadBinary, Version = OrleansStorage.Version + 1 RETURNING Version AS NewGrainStateVersion'),
('UpsertReminderRowKey', 'INSERT INTO OrleansRemindersTable VALUES (@GrainId, @ReminderName, @StartTime, @Period, 1) RETURNING Version'),
('ReadReminderRowKey', 'SELECT * FROM OrleansRemindersTable WHERE GrainId = @GrainId AND ReminderName = @ReminderName'),
('ReadRangeRows1Key', 'SELECT * FROM OrleansRemindersTable WHERE false'),
('ReadRangeRows2Key', 'SELECT * FROM OrleansRemindersTable');
INSERT INTO OrleansQuery SELECT unnest(ARRAY[
    'ClearStorageKey', 'DeleteStorageKey', 'ReadReminderRowsKey', 'DeleteReminderRowKey', 'DeleteReminderRowsKey']), 'unused';
