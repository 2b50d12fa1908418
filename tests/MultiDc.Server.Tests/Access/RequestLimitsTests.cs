using MultiDc.Grains;

namespace MultiDc.Server.Tests.Access;

[Trait("Check", "true")]
public sealed class RequestLimitsTests
{
    [Fact]
    public void Every_field_of_variable_length_has_a_limit()
    {
        OversizedCall[] calls = [.. OversizedCall.All];
        Assert.Contains(calls, static call => call.Field == "Guard.Name" && call.Method.DeclaringType == typeof(IBundleGrain));

        var unlimited = calls.Where(static call => call.CreateArguments(RequestLimits.MaxRequestBytes + 1)
            .All(static argument => RequestLimits.DescribeProblem(argument) is null));
        Assert.Equal("", string.Join('\n', unlimited.Select(static call => $"RequestLimits does not measure {call.Path}")));
    }

    [Fact]
    public void A_value_counts_each_time_that_it_is_used()
    {
        var write = new WriteRequest(default, default, new PutOperation("k"u8.ToArray(), new byte[KeyLimits.MaxValueBytes]), default);

        Assert.Null(RequestLimits.DescribeProblem(new WriteManyRequest([write, write])));
        Assert.NotNull(RequestLimits.DescribeProblem(new WriteManyRequest([.. Enumerable.Repeat(write, 100)])));
    }

    [Fact]
    public void A_full_bundle_of_the_largest_renewals_is_within_the_limits()
    {
        var renewal = new KeepAliveOperation(new byte[KeyLimits.MaxKeyBytes], [.. new LeaseId[LeaseLimits.MaxLeasesOfCall]]);
        var part = new BundlePart("orders/0@east", [new(default, default, renewal, default)], null);

        Assert.Null(RequestLimits.DescribeProblem(new Bundle([.. Enumerable.Repeat(part, Bundle.MaxParts)])));
    }
}
