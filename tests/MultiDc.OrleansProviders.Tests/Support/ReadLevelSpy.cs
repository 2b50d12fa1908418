using System.Reflection;

namespace MultiDc.OrleansProviders.Tests.Support;

/// <summary>Notes the levels that reads ask for. A store in memory is never stale, so results cannot show them.</summary>
public class ReadLevelSpy : DispatchProxy
{
    private readonly List<ReadLevelKind> levels = [];
    private IMultiDcClient inner = null!;

    public static IMultiDcClient Over(IMultiDcClient client, out List<ReadLevelKind> levels)
    {
        var proxy = Create<IMultiDcClient, ReadLevelSpy>();
        var spy = (ReadLevelSpy)(object)proxy;
        (spy.inner, levels) = (client, spy.levels);
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        levels.AddRange(args!.OfType<ReadLevel>().Select(static level => level.Kind));
        return targetMethod!.Invoke(inner, args);
    }
}
