using System.Reflection;

namespace MultiDc.Registers.Tests;

/// <summary>Answers its first write with <see cref="Unknown"/>, and sends it when the test says so.</summary>
public class LateClient : DispatchProxy
{
    private IMultiDcClient? inner;
    private Func<object?>? held;
    private int answersToLose;

    /// <param name="client">The real client.</param>
    /// <param name="answersToLose">How many of the following writes are made, but end as unknown too.</param>
    public static (IMultiDcClient Client, Func<Task<WriteResult>> ArriveAsync) Around(IMultiDcClient client, int answersToLose = 0)
    {
        var proxy = Create<IMultiDcClient, LateClient>();
        var self = (LateClient)(object)proxy;
        (self.inner, self.answersToLose) = (client, answersToLose);
        return (proxy, () => (Task<WriteResult>)self.held!()!);
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        if (targetMethod!.Name == nameof(IMultiDcClient.WritingOnlyTo))
        {
            inner = (IMultiDcClient)Send()!;
            return this;
        }

        var isWrite = targetMethod.Name == nameof(IMultiDcClient.WriteAsync);
        if (isWrite && held is null)
        {
            // A request that is already on its way arrives even if its sender has stopped since.
            var underway = Array.ConvertAll(args!, static one => one is CancellationToken ? CancellationToken.None : one);
            held = () => targetMethod.Invoke(inner, underway);
            return LoseAsync(Task.CompletedTask);
        }

        return isWrite && answersToLose-- > 0 ? LoseAsync((Task)Send()!) : Send();

        object? Send() => targetMethod.Invoke(inner, args);
    }

    private static async Task<WriteResult> LoseAsync(Task write)
    {
        await write;
        return new Unknown("the silo is paused");
    }
}
