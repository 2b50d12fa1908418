using CsCheck;
using MultiDc.Seeding;

namespace MultiDc.Host.Tests.Tidy;

public sealed class SeedTests
{
    [Fact]
    public void Every_case_of_a_property_test_follows_from_the_seed_of_the_run()
    {
        var generator = new PCG(stream: 1, TestSeed.First);
        var expected = Enumerable.Range(0, 50).Select(index => Gen.ULong.Generate(generator, null, out _)).ToList();
        List<ulong> sampled = [];

        Gen.ULong.Sample(value => sampled.Add(value), iter: expected.Count);

        Assert.Equal(expected, sampled);
    }
}
