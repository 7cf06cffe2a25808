import{a,b,c}from"./chunk-53U2Y7PK.js";import"./chunk-IPLLTKL5.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
