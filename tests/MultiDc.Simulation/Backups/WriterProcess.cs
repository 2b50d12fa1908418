using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Scheduling;

namespace MultiDc.Simulation.Backups;

/// <summary>A silo that holds the backup lock, with the product's writer.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "A killed process disposes of nothing.")]
internal sealed class WriterProcess
{
    private readonly BackupWorld world;
    private readonly ModelSystem system;
    private readonly ProcessClock clock;
    private readonly CancellationTokenSource stopping = new();
    private readonly BackupMonitor monitor;

    public WriterProcess(BackupWorld world, ModelSystem system, TimeProvider machine, byte[] keys)
    {
        this.world = world;
        this.system = system;
        clock = new(machine);
        var random = new RunRandom(world.Random.NextUInt64());
        var connection = new BucketConnection(world, system, clock, random);
        var bucket = BackupWorld.Open(connection, keys, clock, random);
        var plan = BackupPlan.Read(world.Plan.ToSettings(), []) with { Codec = bucket.Codec };
        var client = new ModelClient(system, clock, random);
        var reporter = new Reporter(null, text => world.Log?.WriteLine($"{world.Events.Now} {system}: {text}"), clock);
        var source = new SystemWork(client, TimeSpan.FromSeconds(10), new(null, clock), reporter, clock, new());
        monitor = new(plan, clock, NullLogger.Instance);
        monitor.Work = new(source, bucket, new(Path.GetTempPath, static () => null), system.ClusterId)
        {
            PointEvery = plan.PointEvery, LeadKeyspace = BackupWorld.LeadKeyspace, Observer = monitor,
            ReadBackRate = new(plan.ReadBackBytesPerSecond, clock),
        };
        _ = RunAsync(new(monitor.Work, plan, client));
    }

    public BackupStatus Status => monitor.Status;

    /// <summary>Empty until the writer has claimed an id.</summary>
    public string SystemId => monitor.Work!.SystemId;

    public void Stop() => stopping.Cancel();

    public void Kill() => clock.IsKilled = true;

    private async Task RunAsync(BackupWriter writer)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await writer.RunAsync(stopping.Token);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (BackupException exception)
            {
                // The silo releases the lock, and takes it again later.
                world.Log?.WriteLine($"{world.Events.Now} {system}: the writer starts again: {exception.Message}");
                await Task.Delay(world.Plan.PointEvery, clock, CancellationToken.None);
            }
            catch (Exception exception)
            {
                world.Report("WriterRuns", $"the writer of {system} has failed: {exception}");
                return;
            }
        }
    }
}
