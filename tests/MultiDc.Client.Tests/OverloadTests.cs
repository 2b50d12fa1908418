using System.Linq.Expressions;
using MultiDc.Grains;

namespace MultiDc.Client.Tests;

/// <summary>
/// The basic calls must not bind to a newer overload that might mean
/// something else. The compiler chose the members when it compiled this file.
/// </summary>
public sealed class OverloadTests
{
    private static readonly IMultiDcClient Client = null!;
    private static readonly byte[] Array = [1];
    private static readonly ReadOnlyMemory<byte> Memory = Array;
    private static readonly TimeSpan Time = TimeSpan.FromSeconds(1);

    // As many types of applications, and StringValues of ASP.NET Core, are text without being strings.
    private static readonly Name AName = new("n");

    /// <summary>Calls as programs write them, with the declaring type and the types of the arguments behind the keyspace.</summary>
    public static TheoryData<Expression<Func<object>>, Type, Type[]> Calls => new()
    {
        { () => Client.PutAsync("d", "k", "v"), typeof(MultiDcClientTextExtensions), [typeof(string), typeof(string), typeof(TimeSpan?)] },
        { () => Client.PutAsync("d", "k", AName), typeof(MultiDcClientTextExtensions),
            [typeof(string), typeof(string), typeof(TimeSpan?)] },
        { () => Client.PutAsync("d", AName, AName, Time), typeof(MultiDcClientTextExtensions),
            [typeof(string), typeof(string), typeof(TimeSpan?)] },
        { () => Client.PutAsync("d", "k", "v", default, CancellationToken.None), typeof(MultiDcClientTextExtensions),
            [typeof(string), typeof(string), typeof(TimeSpan?)] },
        { () => Client.PutAsync("d", "k", "v", new Guard("g", 1)), typeof(MultiDcClientOperationExtensions),
            [typeof(string), typeof(string), typeof(Guard)] },
        { () => Client.PutAsync("d", "k", "v", new LeaseId(1)), typeof(MultiDcClientLeaseExtensions),
            [typeof(string), typeof(string), typeof(LeaseId)] },
        { () => Client.PutAsync("d", Array, Array), typeof(IMultiDcClient),
            [typeof(ReadOnlyMemory<byte>), typeof(ReadOnlyMemory<byte>), typeof(TimeSpan?)] },
        { () => Client.PutAsync("d", Memory, Array, Time), typeof(IMultiDcClient),
            [typeof(ReadOnlyMemory<byte>), typeof(ReadOnlyMemory<byte>), typeof(TimeSpan?)] },
        { () => Client.PutAsync("d", Memory, Memory, default), typeof(IMultiDcClient),
            [typeof(ReadOnlyMemory<byte>), typeof(ReadOnlyMemory<byte>), typeof(TimeSpan?)] },
        { () => Client.PutAsync("d", Array, Memory, new Guard("g", 1)), typeof(MultiDcClientOperationExtensions),
            [typeof(ReadOnlyMemory<byte>), typeof(ReadOnlyMemory<byte>), typeof(Guard)] },
        { () => Client.GetAsync("d", "k"), typeof(MultiDcClientTextExtensions), [typeof(string), typeof(TimeSpan?)] },
        { () => Client.GetAsync("d", AName, ReadLevel.Local), typeof(MultiDcClientTextExtensions), [typeof(string), typeof(ReadLevel)] },
        { () => Client.GetAsync("d", Array, Time), typeof(IMultiDcClient), [typeof(ReadOnlyMemory<byte>), typeof(TimeSpan?)] },
        { () => Client.DeleteAsync("d", "k"), typeof(MultiDcClientTextExtensions), [typeof(string), typeof(TimeSpan?)] },
        { () => Client.DeleteAsync("d", Memory), typeof(IMultiDcClient), [typeof(ReadOnlyMemory<byte>), typeof(TimeSpan?)] },
        { () => Client.CompareAndSetAsync("d", "k", null, "v"), typeof(MultiDcClientTextExtensions),
            [typeof(string), typeof(string), typeof(string)] },
        { () => Client.CompareAndSetAsync("d", "k", "v", AName), typeof(MultiDcClientTextExtensions),
            [typeof(string), typeof(string), typeof(string)] },
        { () => Client.CompareAndSetAsync("d", Array, null, Array), typeof(IMultiDcClient),
            [typeof(ReadOnlyMemory<byte>), typeof(ReadOnlyMemory<byte>?), typeof(ReadOnlyMemory<byte>)] },
        { () => Client.ScanAsync("d", ""), typeof(MultiDcClientTextExtensions), [typeof(string), typeof(TimeSpan?)] },
        { () => Client.ScanAsync("d", default), typeof(IMultiDcClient), [typeof(ReadOnlyMemory<byte>), typeof(TimeSpan?)] },
    };

    [Theory]
    [MemberData(nameof(Calls), DisableDiscoveryEnumeration = true)]
    public void A_basic_call_binds_to_the_basic_member(Expression<Func<object>> call, Type declaring, Type[] types)
    {
        var method = ((MethodCallExpression)call.Body).Method;
        Assert.Equal(declaring, method.DeclaringType);
        Assert.False(method.IsGenericMethod);
        Assert.Equal(types, method.GetParameters().Select(static parameter => parameter.ParameterType)
            .SkipWhile(static type => type != typeof(string)).Skip(1).Take(types.Length));
    }

    private sealed record Name(string Text)
    {
        public static implicit operator string(Name name) => name.Text;
    }
}
