using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Ring;

namespace MultiDc.Web.Console.Data;

/// <summary>Makes the checks of <c>multidc doctor</c>. Only <c>multidc run</c> has one.</summary>
internal interface IDoctor
{
    /// <summary>Ends by itself within some seconds.</summary>
    Task<DoctorAnswer> ExamineAsync();
}

/// <summary>Serves the doctor's findings. An examination asks every replica, so all visitors share one.</summary>
internal sealed class DoctorEndpoint(IDoctor? doctor, TimeProvider time, Func<int> countShards)
{
    /// <summary>The next examination begins no sooner after the end of the last one.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(15);

    // The pause is longer in a large system: ten minutes with 10,000 shards.
    private static readonly TimeSpan PausePerShard = TimeSpan.FromMilliseconds(60);

    private readonly Lock gate = new();
    private Task<DoctorAnswer>? last;
    private long endedAt;

    public static DoctorEndpoint Of(IServiceProvider application, IServiceProvider silo) =>
        new(
            application.GetService<IDoctor>(), silo.GetRequiredService<TimeProvider>(),
            () => silo.GetRequiredService<RingView>().Ring.Keyspaces.Sum(static keyspace => keyspace.ShardCount));

    public async Task AnswerAsync(HttpContext context) =>
        await DataJson.AnswerAsync(context, await GetAsync().WaitAsync(context.RequestAborted), DataJson.Default.DoctorAnswer);

    public Task<DoctorAnswer> GetAsync()
    {
        lock (gate)
        {
            return doctor is null ? Task.FromResult(new DoctorAnswer(null, [], []))
                : last is null || (last.IsCompleted && HasPaused()) ? last = Task.Run(() => ExamineAsync(doctor))
                : last;
        }
    }

    private bool HasPaused() => time.GetElapsedTime(endedAt) is var passed && passed >= Pause && passed >= countShards() * PausePerShard;

    private async Task<DoctorAnswer> ExamineAsync(IDoctor examiner)
    {
        try
        {
            return await examiner.ExamineAsync();
        }
        finally
        {
            endedAt = time.GetTimestamp();
        }
    }
}
