// Application Auto Scaling by boto3.

import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { startServer } from '../support/server.mjs';

const python = process.env.PYTHON ?? 'python3';
const found = spawnSync(python, ['-c', 'import boto3']);
const missing = found.status === 0 ? false : `${python} has no boto3: run \`npm test -- python\`, which installs it`;

const program = `
import sys
import boto3
own = dict(endpoint_url=sys.argv[1], region_name='local-1', aws_access_key_id='a', aws_secret_access_key='a')
dynamodb = boto3.client('dynamodb', **own)
dynamodb.create_table(TableName='Movies', ProvisionedThroughput={'ReadCapacityUnits': 5, 'WriteCapacityUnits': 1},
    KeySchema=[{'AttributeName': 'id', 'KeyType': 'HASH'}], AttributeDefinitions=[{'AttributeName': 'id', 'AttributeType': 'S'}])
scaling = boto3.client('application-autoscaling', **own)
place = dict(ServiceNamespace='dynamodb', ResourceId='table/Movies', ScalableDimension='dynamodb:table:WriteCapacityUnits')
rule = {'TargetValue': 50.0, 'ScaleInCooldown': 60, 'PredefinedMetricSpecification': {'PredefinedMetricType': 'DynamoDBWriteCapacityUtilization'}}
def put():
    return scaling.put_scaling_policy(PolicyName='mine', PolicyType='TargetTrackingScaling', TargetTrackingScalingPolicyConfiguration=rule, **place)
try:
    put()
    raise AssertionError('nothing is registered')
except scaling.exceptions.ObjectNotFoundException:
    pass
scaling.register_scalable_target(MinCapacity=3, MaxCapacity=9, **place)
assert dynamodb.describe_table(TableName='Movies')['Table']['ProvisionedThroughput']['WriteCapacityUnits'] == 3
[target] = scaling.describe_scalable_targets(ServiceNamespace='dynamodb')['ScalableTargets']
assert target.items() >= dict(place, MinCapacity=3, MaxCapacity=9).items(), target
scaling.tag_resource(ResourceARN=target['ScalableTargetARN'], Tags={'team': 'shop'})
assert scaling.list_tags_for_resource(ResourceARN=target['ScalableTargetARN'])['Tags'] == {'team': 'shop'}
assert scaling.describe_scaling_policies(ServiceNamespace='dynamodb')['ScalingPolicies'] == []
arn = put()['PolicyARN']
[policy] = scaling.describe_scaling_policies(**place)['ScalingPolicies']
assert (policy['PolicyARN'], policy['PolicyName']) == (arn, 'mine'), policy
assert policy['TargetTrackingScalingPolicyConfiguration'] == dict(rule, DisableScaleIn=False), policy
scaling.delete_scaling_policy(PolicyName='mine', **place)
assert scaling.describe_scaling_policies(**place)['ScalingPolicies'] == []
assert len(scaling.describe_scalable_targets(ServiceNamespace='dynamodb', ResourceIds=['table/Movies'])['ScalableTargets']) == 1
scaling.deregister_scalable_target(**place)
assert scaling.describe_scalable_targets(ServiceNamespace='dynamodb')['ScalableTargets'] == []
print('done')
`;

test('boto3 has capacity follow its use', { skip: missing }, async (t) => {
  const server = await startServer('--memory');
  t.after(() => server.stop());
  const { stdout } = await promisify(execFile)(python, ['-c', program, server.endpoint], { timeout: 120_000 });
  assert.equal(stdout, 'done\n');
});
