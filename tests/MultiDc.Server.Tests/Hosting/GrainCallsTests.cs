using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Hosting;

/// <summary>Whatever a grain can take, return or throw can travel.</summary>
public sealed class GrainCallsTests : IDisposable
{
    private static readonly Type[] Product = [.. new[]
    {
        typeof(IMultiDcClient), typeof(Raft.RaftNode), typeof(Storage.IReplicaStore), typeof(MultiDcOptions),
    }.SelectMany(static type => type.Assembly.GetTypes())];

    private readonly IHost silo = Host.CreateEmptyApplicationBuilder(null).UseOrleans(
        static silo => silo.UseLocalhostClustering().UseMultiDc()).Build();

    // Without any setting of MultiDc.
    private readonly ServiceProvider receiver = new ServiceCollection().AddSerializer().BuildServiceProvider();

    private Serializer Sender => silo.Services.GetRequiredService<Serializer>();

    public void Dispose()
    {
        receiver.Dispose();
        silo.Dispose();
    }

    [Fact]
    public void Every_exception_of_a_silo_arrives_with_its_type_and_message()
    {
        var libraries = typeof(RocksDbSharp.RocksDbException).Assembly.GetExportedTypes()
            .Concat(typeof(ZstdSharp.ZstdException).Assembly.GetExportedTypes());
        var types = Product.Concat(libraries).Where(static type => type.IsAssignableTo(typeof(Exception)) && !type.IsAbstract).ToArray();
        Assert.Contains(typeof(RingUnavailableException), types);
        Assert.All(types, type =>
        {
            var thrown = (Exception)RuntimeHelpers.GetUninitializedObject(type);
            typeof(Exception).GetField("_message", BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(thrown, "why");
            var arrived = Send(new InvalidOperationException("outer", thrown)).InnerException!;
            Assert.Equal((type, "why"), (arrived.GetType(), arrived.Message));
        });
    }

    [Fact]
    public void What_the_client_throws_in_a_grain_of_the_application_keeps_its_properties()
    {
        Assert.Equal(RejectionReason.AccessDenied, Send(new MultiDcUnavailableException(RejectionReason.AccessDenied, "no")).Reason);
        var compacted = Send(new WatchCompactedException(new("shop", 2), new(3), new(4)));
        Assert.Equal((new("shop", 2), new(3), new(4)), (compacted.Shard, compacted.Asked, compacted.Oldest));
        var format = Send(new ValueFormatException("k"u8.ToArray(), typeof(GrainCallsTests), "no", new System.Text.Json.JsonException()));
        Assert.Equal(((byte)'k', typeof(object)), (format.Key.Span[0], format.ValueType));
        Assert.Contains(nameof(GrainCallsTests), format.Message);
    }

    [Fact]
    public void Every_argument_and_result_has_a_serializer_and_so_have_their_members_and_subtypes()
    {
        var methods = Product.Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IAddressable)))
            .SelectMany(static type => type.GetMethods()).ToArray();
        var waiting = new Stack<Type>(methods.SelectMany(static method => method.GetParameters()
            .Select(static parameter => parameter.ParameterType).Concat(method.ReturnType.GenericTypeArguments)));
        var seen = new HashSet<Type>();
        while (waiting.TryPop(out var type))
        {
            if (type != typeof(CancellationToken) && seen.Add(type))
            {
                PartsOf(type).ToList().ForEach(waiting.Push);
            }
        }

        Assert.Superset(new HashSet<Type> { typeof(AppliedKeepAlive), typeof(FenceOperation), typeof(SiloCredential) }, seen);

        // Only a leader makes a decision, for its own log. Nobody must be able to send one.
        Assert.Equal([typeof(Server.StateMachine.DecideOperation)], seen.Where(type => !type.IsAbstract && !Sender.CanSerialize(type)));
    }

    private static IEnumerable<Type> PartsOf(Type type)
    {
        var parts = type.GenericTypeArguments.Concat(type.GetElementType() is { } element ? [element] : []);
        if (!Product.Contains(type))
        {
            return parts;
        }

        const BindingFlags All = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        return parts
            .Concat(type.GetProperties(All).Where(static one => one.IsDefined(typeof(IdAttribute))).Select(static one => one.PropertyType))
            .Concat(type.GetFields(All).Where(static one => one.IsDefined(typeof(IdAttribute))).Select(static one => one.FieldType))

            // The client turns its own operations, such as a put with a time to live, into others.
            .Concat(Product.Where(other => other.IsSubclassOf(type) && !IsOnlyInClient(other)));
    }

    private static bool IsOnlyInClient(Type type) => type.Namespace!.StartsWith("MultiDc.Client", StringComparison.Ordinal);

    private T Send<T>(T exception)
        where T : Exception =>
        (T)receiver.GetRequiredService<Serializer>().Deserialize<Exception>(Sender.SerializeToArray<Exception>(exception))!;
}
