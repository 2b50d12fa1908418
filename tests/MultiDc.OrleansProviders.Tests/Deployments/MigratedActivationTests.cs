using System.Reflection;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>When Orleans migrates an activation, it carries the state and its ETag to the other silo, which does not read.</summary>
[Trait("Tier", "quick")]
public sealed class MigratedActivationTests : TwoVersionTests, IGrainContextAccessor
{
    public IGrainContext GrainContext { get; private set; } = Activation.Create();

    [Fact]
    public async Task Its_first_write_finds_the_members_that_the_migration_has_dropped()
    {
        Activations = this;
        var before = new GrainState<V2.Customer>(new() { Name = "Ada", Phone = "1" });
        await WriteAsync(New, before);

        GrainContext = Activation.Create();
        var after = new GrainState<V1.Customer>(new() { Name = "Ada L." }, before.ETag) { RecordExists = true };
        await WriteAsync(Old, after);
        await WriteAsync(Old, after);

        var read = (await ReadAsync<V2.Customer>(New)).State!;
        Assert.Equal(("Ada L.", "1"), (read.Name, read.Phone));
    }

    [Fact]
    public async Task Its_first_write_does_not_erase_a_field_that_the_migration_has_dropped()
    {
        Activations = this;
        var before = new GrainState<Coupon>(new());
        before.State!.TryUse();
        await WriteAsync(Old, before);

        GrainContext = Activation.Create();
        var after = new GrainState<Coupon>(new(), before.ETag) { RecordExists = true };
        var failure = await Assert.ThrowsAsync<InconsistentStateException>(() => WriteAsync(Old, after));
        Assert.Contains("State.used", failure.Message, StringComparison.Ordinal);

        GrainContext = Activation.Create();
        await ChangeAsync<Coupon>(Old, static coupon => Assert.False(coupon.TryUse()));
    }

#pragma warning disable ORLEANS0004 // The flag has no [Id] on purpose.
    [GenerateSerializer]
#pragma warning restore ORLEANS0004
    internal sealed class Coupon
    {
        private bool used;

        [Id(0)]
        public int Percent { get; set; }

        public bool TryUse() => !Interlocked.Exchange(ref used, true);
    }

    /// <summary>An activation that has only an id and its components.</summary>
    public class Activation : DispatchProxy
    {
        private readonly Dictionary<Type, object?> components = [];

        public static IGrainContext Create() => Create<IGrainContext, Activation>();

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name switch
        {
            "get_GrainId" => Given.Ada,
            "get_GrainInstance" => null,
            "GetComponent" => components.GetValueOrDefault(args is [Type type] ? type : targetMethod.GetGenericArguments()[0]),
            "SetComponent" => components[targetMethod.GetGenericArguments()[0]] = args![0],
            _ => throw new NotSupportedException(targetMethod.Name),
        };
    }
}
