using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Server.Splits;
using MultiDc.Server.StateMachine;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Hosting;

/// <summary>Sends messages through Orleans' serializer, which the simulators and calls within a silo skip.</summary>
[Trait("Check", "true")]
public sealed partial class MessageRoundTripTests : IDisposable
{
    private const int Seeds = 12;

    private readonly ServiceProvider services = new ServiceCollection().AddSerializer().BuildServiceProvider();

    // A serializable type, or an interface for whose methods Orleans generates messages.
    [GeneratedRegex(@"^\s*\[.*\b(GenerateSerializer|RegisterSerializer)\b|\binterface\s+\w+[^{;]*:[^{;]*\b(I\w*Grain\w*|IAddressable)\b",
        RegexOptions.Multiline)]
    private static partial Regex MessageDeclaration { get; }

    private Serializer Serializer => services.GetRequiredService<Serializer>();

    public void Dispose() => services.Dispose();

    [Fact]
    public void Every_message_arrives_unchanged_with_shared_empty_and_absent_buffers()
    {
        Assert.Superset(
            new HashSet<string> { nameof(SplitReply), nameof(CompareAndSetOperation), "RelayedCall", "ClientRequest", "Envelope" },
            RandomMessages.Types.Select(static type => type.Name).ToHashSet());
        Assert.All(RandomMessages.Types, type =>
        {
            for (var seed = 0; seed < Seeds; seed++)
            {
                // Several values can travel together, for example in a bundle, but a call is always a message of its own.
                var random = new RandomMessages(seed);
                var count = type.IsAssignableTo(typeof(Orleans.Serialization.Invocation.IInvokable)) ? 1 : 3;
                object?[] sent = [.. Enumerable.Range(0, count).Select(_ => random.Create(type))];
                var received = Serializer.Deserialize<object?[]>(Serializer.SerializeToArray(sent));
                Assert.Equal(RandomMessages.Describe(sent), RandomMessages.Describe(received));
            }
        });
    }

    // This reads the sources, because a project that this one does not reference could declare messages too.
    [Fact]
    public void Every_project_that_declares_messages_is_covered()
    {
        var root = Repository.PathOf("src");
        var declaring = Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(root, file).Split(Path.DirectorySeparatorChar))
            .Where(static parts => !parts.Intersect(["samples", "templates", "Playground", "obj", "bin"]).Any())
            .Where(parts => MessageDeclaration.IsMatch(File.ReadAllText(Path.Combine([root, .. parts]))))
            .Select(static parts => parts[0]);
        Assert.Equal(declaring.Distinct().Order(), RandomMessages.Product.Select(static assembly => assembly.GetName().Name!).Order());
    }

    [Theory]
    [InlineData("0708", "20000521E840050708210005010F0011E0E020E840050708C10BE0E0")]
    [InlineData("", "20000521E840050708210001E0E020E840050708C10BE0E0")]
    public void Rows_with_a_shared_value_from_release_0_4_0_are_read(string value, string message) => Assert.Equal(
        [value, value],
        Serializer.Deserialize<CopiedRow[]>(Convert.FromHexString(message))!.Select(row => Convert.ToHexString(row.Value!.Value.Span)));
}
