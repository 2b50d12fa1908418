using Xunit.Abstractions;
using Xunit.Sdk;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Runs the tests of a class in the order in which they are written.</summary>
public sealed class SourceOrder : ITestCaseOrderer
{
    public IEnumerable<TTestCase> OrderTestCases<TTestCase>(IEnumerable<TTestCase> testCases)
        where TTestCase : ITestCase => testCases.OrderBy(static test => test.TestMethod.Method.ToRuntimeMethod().MetadataToken);
}
