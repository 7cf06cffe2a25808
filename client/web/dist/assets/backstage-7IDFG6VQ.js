import{a,b,c}from"./chunk-OKS3HDEN.js";import"./chunk-KFI22FOS.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
