import{a}from"./chunk-XSHEGVKF.js";import"./chunk-5KYS3NSE.js";import"./chunk-IPLLTKL5.js";export{a as notificationsOf};
