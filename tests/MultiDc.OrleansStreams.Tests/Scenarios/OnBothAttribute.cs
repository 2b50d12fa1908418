using System.Reflection;
using Xunit.Sdk;

namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>Runs a theory on our provider and on Orleans' memory streams. The provider's name precedes the given arguments.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class OnBothAttribute(params object[] arguments) : DataAttribute
{
    public override IEnumerable<object[]> GetData(MethodInfo testMethod) =>
        [[ScenarioWorld.Ours, .. arguments], [ScenarioWorld.Memory, .. arguments]];
}
