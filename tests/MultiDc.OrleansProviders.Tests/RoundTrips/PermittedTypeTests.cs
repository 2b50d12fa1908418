using Microsoft.Extensions.Hosting;
using Newtonsoft.Json;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Orleans permits all classes of this assembly because of its name, so the ordinary classes here come from another.</summary>
[Trait("Tier", "quick")]
public sealed class PermittedTypeTests : StoredStateTests
{
    private const string Undeclared = "Microsoft.Extensions.Hosting.ConsoleLifetimeOptions, Microsoft.Extensions.Hosting";
    private const string ArrayOfUndeclared = "Microsoft.Extensions.Hosting.ConsoleLifetimeOptions[], Microsoft.Extensions.Hosting";
    private const string ListOfUndeclared = $"System.Collections.Generic.List`1[[{Undeclared}]], System.Private.CoreLib";

    private static readonly HostOptions Ordinary = new() { ServicesStartConcurrently = true };

    [Fact]
    public async Task The_declared_types_of_a_state_and_of_its_members_are_permitted()
    {
        Assert.True((await RoundTripAsync(Json, Ordinary)).ServicesStartConcurrently);
        Assert.True((await RoundTripAsync(Json, new Declaring { All = [Ordinary] })).All![0].ServicesStartConcurrently);
        Assert.DoesNotContain("exact3", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task So_are_those_of_a_permitted_class_in_a_member_of_type_object()
    {
        var read = await RoundTripAsync(Json, new List<object> { new Declaring { All = [Ordinary] } });
        Assert.True(((Declaring)read[0]).All![0].ServicesStartConcurrently);
    }

    [Theory]
    [InlineData($$$"""{"Any":{"$type":"{{{Undeclared}}}"}}""")]
    [InlineData($$$""" {"Any":{"$type":"{{{Undeclared}}}"}}""")]
    [InlineData($$$""" {"Any":{"$type":"{{{ListOfUndeclared}}}","$values":[{}]}}""")]
    [InlineData($$$""" {"Any":{"$type":"{{{ArrayOfUndeclared}}}","$values":[]}}""")]
    public async Task Stored_JSON_cannot_name_another_type(string stored)
    {
        await StoreAsync(stored);
        await AssertNotPermittedAsync(() => ReadAsync<Declaring>(Json));
    }

    [Theory]
    [InlineData($$"""{"type":"{{Undeclared}}"}""")]
    [InlineData($$"""{"type":"{{ListOfUndeclared}}","items":[]}""")]
    [InlineData($$"""{"json":"{\"$type\":\"{{Undeclared}}\"}"}""")]
    public async Task An_exact_copy_cannot_name_another_type(string node)
    {
        await RoundTripAsync(Json, new Declaring { Any = Guid.Empty });
        await StoreAsync((await StoredAsync()).Replace($$"""{"type":"#Guid","value":"{{Guid.Empty}}"}""", node, StringComparison.Ordinal));
        await AssertNotPermittedAsync(() => ReadAsync<Declaring>(Json));
    }

    [Fact]
    public async Task What_one_state_declares_is_not_permitted_in_another()
    {
        await RoundTripAsync(Json, Ordinary);
        await AssertNotPermittedAsync(() => ReadAsync<object>(Json));
    }

    [Fact]
    public async Task A_type_that_the_application_denies_stays_denied()
    {
        var denying = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault().Services.AddSingleton<ITypeFilter, NoHostOptions>());
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(denying, Ordinary));
        await RoundTripAsync(Json, Ordinary);
        await AssertNotPermittedAsync(() => ReadAsync<HostOptions>(denying));
    }

    private static async Task AssertNotPermittedAsync(Func<Task> read)
    {
        var failure = await Assert.ThrowsAsync<JsonSerializationException>(read);
        Assert.Contains("is not permitted", failure.GetBaseException().Message, StringComparison.Ordinal);
    }

    internal sealed class Declaring
    {
        public IList<HostOptions>? All { get; set; }

        public object? Any { get; set; }

        [JsonIgnore]
        public ConsoleLifetimeOptions? Ignored { get; set; }
    }

    private sealed class NoHostOptions : ITypeFilter
    {
        public bool? IsTypeAllowed(Type type) => type == typeof(HostOptions) ? false : null;
    }
}
