using System.Reflection;
using CsCheck;
using MultiDc.Seeding;
using Xunit.Sdk;

[assembly: SeededProperties]

namespace MultiDc.Seeding;

/// <summary>
/// Makes property tests repeatable. CsCheck's own seed setting covers only the first case. The other cases come from a generator for each
/// thread, which CsCheck seeds from the clock. A test must therefore sample on the thread that it starts on, before any <c>await</c>.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class SeededPropertiesAttribute : BeforeAfterTestAttribute
{
    private static readonly FieldInfo ThreadGenerator = typeof(PCG).GetField("threadPCG", BindingFlags.NonPublic | BindingFlags.Static)
        ?? throw new MissingFieldException("This version of CsCheck has no field PCG.threadPCG, so property tests cannot be seeded.");

    public override void Before(MethodInfo methodUnderTest)
    {
        Check.Threads = 1;
        ThreadGenerator.SetValue(null, new PCG(stream: 1, TestSeed.First));
    }
}
