using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.Client.Identity;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests;

public sealed class DelegatingClientTests
{
    public static TheoryData<string> Members => [.. typeof(IMultiDcClient).GetMethods().Select(static method => method.ToString()!)];

    [Theory]
    [MemberData(nameof(Members))]
    public void Every_member_is_forwarded_with_its_arguments_and_result(string member)
    {
        var method = typeof(IMultiDcClient).GetMethods().Single(one => one.ToString() == member);
        var inner = DispatchProxy.Create<IMultiDcClient, Recorder>();
        object?[] arguments = [.. method.GetParameters().Select(static parameter => SampleOf(parameter.ParameterType))];

        var result = method.Invoke(new Wrapper(inner), arguments);

        var call = Assert.Single(((Recorder)inner).Calls);
        Assert.Equal(method, call.Method);
        Assert.All(arguments, (argument, index) => Assert.True(Equals(argument, call.Arguments[index]), $"argument {index} differs"));
        var returned = method.ReturnType == typeof(IMultiDcClient) ? Assert.IsType<Wrapper>(result).Wrapped : result;
        Assert.True(method.ReturnType.IsValueType ? Equals(call.Result, returned) : call.Result == returned, "the result differs");
    }

    [Fact]
    public void Every_member_can_be_overridden() => Assert.All(
        typeof(Wrapper).GetInterfaceMap(typeof(IMultiDcClient)).TargetMethods,
        static method => Assert.True(method.DeclaringType == typeof(DelegatingMultiDcClient) && !method.IsFinal, method.Name));

    // No sample is a default value, so an argument that is dropped or swapped is noticed.
    private static object SampleOf(Type declared) => (Nullable.GetUnderlyingType(declared) ?? declared) switch
    {
        var type when type == typeof(string) => "orders",
        var type when type == typeof(int) => 7,
        var type when type == typeof(bool) => true,
        var type when type == typeof(TimeSpan) => TimeSpan.FromSeconds(3),
        var type when type == typeof(CancellationToken) => new CancellationToken(true),
        var type when type == typeof(ReadOnlyMemory<byte>) => new ReadOnlyMemory<byte>([1]),
        var type when type == typeof(ReadLevel) => ReadLevel.Local,
        var type when type == typeof(LeaseId) => new LeaseId(5),
        var type when type == typeof(Revision) => new Revision(5),
        var type when type == typeof(Ring.RingVersion) => new Ring.RingVersion(5),
        var type when type == typeof(WatchStart) => WatchStart.After(new Revision(5)),
        var type when type == typeof(WatchFilter) => WatchFilter.Key("key"u8.ToArray()),
        var type when type == typeof(WriteOperation) => new DeleteOperation("key"u8.ToArray()),

        // A proxy cannot implement the interface's internal member.
        var type when type == typeof(IDatacenterLinks) => RuntimeHelpers.GetUninitializedObject(typeof(TicketedLinks)),
        { IsInterface: true } type => DispatchProxy.Create(type, typeof(Recorder)),
        { IsClass: true } type => RuntimeHelpers.GetUninitializedObject(type),
        var type => throw new InvalidOperationException($"Add a sample of {type}."),
    };

    public class Recorder : DispatchProxy
    {
        public List<(MethodInfo Method, object?[] Arguments, object Result)> Calls { get; } = [];

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var result = SampleOf(targetMethod!.ReturnType);
            Calls.Add((targetMethod, args!, result));
            return result;
        }
    }

    internal sealed class Wrapper(IMultiDcClient inner) : DelegatingMultiDcClient(inner)
    {
        public IMultiDcClient Wrapped => Inner;

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new Wrapper(inner);
    }
}
