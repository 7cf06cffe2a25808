import{a}from"./chunk-4DE3NPCL.js";import"./chunk-274X5JCE.js";import"./chunk-YQZJV3KV.js";export{a as notificationsOf};
