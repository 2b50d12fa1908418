using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Ring;

namespace MultiDc.Web.Console.Data;

/// <summary>Makes the checks of <c>multidc doctor</c>. Only <c>multidc run</c> has one.</summary>
internal interface IDoctor
{
    /// <summary>Ends by itself within some seconds.</summary>
    Task<DoctorAnswers> ExamineAsync();
}

/// <summary>The result of one examination.</summary>
/// <param name="Whole">For visitors who may read keys and values.</param>
/// <param name="WithoutKeys">For the others. It names the checks that it leaves out.</param>
internal sealed record DoctorAnswers(DoctorAnswer Whole, DoctorAnswer WithoutKeys);

/// <summary>Serves the doctor's findings. An examination asks every replica, so all visitors share one.</summary>
internal sealed class DoctorEndpoint(IDoctor? doctor, TimeProvider time, Func<int> countShards)
{
    /// <summary>The next examination begins no sooner after the end of the last one.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(15);

    // The pause is longer in a large system: ten minutes with 10,000 shards.
    private static readonly TimeSpan PausePerShard = TimeSpan.FromMilliseconds(60);

    private readonly Lock gate = new();
    private Task<DoctorAnswers>? last;
    private long endedAt;

    public static DoctorEndpoint Of(IServiceProvider application, IServiceProvider silo) =>
        new(
            application.GetService<IDoctor>(), silo.GetRequiredService<TimeProvider>(),
            () => silo.GetRequiredService<RingView>().Ring.Keyspaces.Sum(static keyspace => keyspace.ShardCount));

    public async Task AnswerAsync(HttpContext context, bool mayReadKeys)
    {
        var answers = await GetAsync().WaitAsync(context.RequestAborted);
        await DataJson.AnswerAsync(context, mayReadKeys ? answers.Whole : answers.WithoutKeys, DataJson.Default.DoctorAnswer);
    }

    public Task<DoctorAnswers> GetAsync()
    {
        if (doctor is null)
        {
            var none = new DoctorAnswer(null, [], []);
            return Task.FromResult(new DoctorAnswers(none, none));
        }

        lock (gate)
        {
            if (last is null || (last.IsCompleted && HasPaused()))
            {
                last = Task.Run(() => ExamineAsync(doctor));
            }

            return last;
        }
    }

    private bool HasPaused() => time.GetElapsedTime(endedAt) is var passed && passed >= Pause && passed >= countShards() * PausePerShard;

    private async Task<DoctorAnswers> ExamineAsync(IDoctor examiner)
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
