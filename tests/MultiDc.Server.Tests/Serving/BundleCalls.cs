using MultiDc.Grains;

namespace MultiDc.Server.Tests.Serving;

/// <summary>Sends bundles to a real silo without a router.</summary>
internal static class BundleCalls
{
    /// <summary>Returns all answers, in the order of the parts. No part may fail.</summary>
    public static async Task<PartAnswer[]> SendAsync(IBundleGrain grain, Bundle bundle)
    {
        var reply = await grain.SendAsync(bundle);
        var answers = reply.Answers.ToList();
        while (reply.Rest is { } rest)
        {
            reply = await grain.CollectAsync(rest);
            answers.AddRange(reply.Answers);
        }

        Assert.All(answers, static answer => Assert.Null(answer.Failure));
        return [.. answers.OrderBy(static answer => answer.Part)];
    }
}
